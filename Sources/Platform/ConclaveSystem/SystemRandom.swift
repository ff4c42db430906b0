/// Random numbers fit for secrets (session passwords): getrandom(2) on Linux, arc4random_buf(3) on Darwin.
package struct SystemRandom: RandomNumberGenerator, Sendable {
    private var source = SystemRandomNumberGenerator()

    package init() {}

    package mutating func next() -> UInt64 { source.next() }

    /// Returns `count` random bytes.
    package static func bytes(_ count: Int) -> [UInt8] {
        var source = SystemRandom()
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count + 8)
        while bytes.count < count {
            var number = source.next()
            for _ in 0..<8 {
                bytes.append(UInt8(truncatingIfNeeded: number))
                number >>= 8
            }
        }
        bytes.removeLast(bytes.count - count)
        return bytes
    }
}
