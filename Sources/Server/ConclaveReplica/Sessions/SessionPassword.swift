import ConclaveCore

/// The password that a server hands out with a session.
///
/// Every server of an ensemble must derive the same password, so the function is Apache ZooKeeper's: 16 bytes from
/// Java's linear congruential generator, seeded with the session id. The password can be computed from the id, so it
/// is only as secret as the id; see ``SessionIDGenerator``.
package enum SessionPassword {
    package static let byteCount = 16

    package static func make(for session: SessionID) -> [UInt8] {
        let multiplier: UInt64 = 0x5_DEEC_E66D
        let mask: UInt64 = (1 << 48) - 1
        var state = (UInt64(bitPattern: session.rawValue) ^ 0xB341_5C00 ^ multiplier) & mask
        var bytes: [UInt8] = []
        for _ in 0..<4 {
            state = (state &* multiplier &+ 0xB) & mask
            var word = UInt32(truncatingIfNeeded: state >> 16)
            for _ in 0..<4 {
                bytes.append(UInt8(truncatingIfNeeded: word))
                word >>= 8
            }
        }
        return bytes
    }

    /// Checks a password in constant time.
    package static func matches(_ password: [UInt8], session: SessionID) -> Bool {
        let expected = make(for: session)
        guard password.count == expected.count else { return false }
        var difference: UInt8 = 0
        for index in 0..<expected.count { difference |= password[index] ^ expected[index] }
        return difference == 0
    }
}
