import ConclaveClient
import RecipeLayouts

/// A random 128-bit id that an attempt puts into the name of its node.
///
/// After a lost reply the attempt finds its node by this id. No two attempts share an id, so a name is never reused,
/// and a node that still exists still belongs to the same attempt.
package struct AttemptID: Hashable, Sendable {
    private let high: UInt64
    private let low: UInt64

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Generates a random id.
    package init(using random: inout some RandomNumberGenerator) {
        self.init(high: random.next(), low: random.next())
    }

    /// Generates an id with the random numbers of the client's runtime, which the simulator controls.
    init(drawnBy source: some SessionSource) {
        let runtime = source.runtime
        self.init(high: runtime.random(), low: runtime.random())
    }

    /// The id with which the attempt competes again after its node was deleted.
    package var next: AttemptID { AttemptID(high: high, low: low &+ 1) }

    /// This id with the prefix that distinguishes Conclave's leases and candidates from Curator's. 98 bits stay random.
    var marked: AttemptID { AttemptID(high: ContenderMarks.idPrefix << 40 | high & 0xFF_FFFF_FFFF, low: low) }

    /// Returns the UUID in a node's name, or `nil` if the name does not have the form `_c_<uuid>-…`.
    package static func text(in name: String) -> String? {
        guard name.hasPrefix("_c_"), name.utf8.count > 39 else { return nil }
        return String(decoding: name.utf8.dropFirst(3).prefix(36), as: UTF8.self)
    }

    /// Whether the bytes have the form of ``text``.
    static func isText(_ bytes: [UInt8]) -> Bool {
        bytes.count == 36 && [8, 13, 18, 23].allSatisfy { bytes[$0] == UInt8(ascii: "-") }
    }

    /// The id as a UUID of version 4: 36 characters, lower case, the form Curator gives to protected nodes.
    package var text: String {
        let versioned = high & 0xFFFF_FFFF_FFFF_0FFF | 0x4000
        let variant = low & 0x3FFF_FFFF_FFFF_FFFF | 0x8000_0000_0000_0000
        return String(unsafeUninitializedCapacity: 36) { buffer in
            var place = 0
            for nibble in 0..<32 {
                if nibble == 8 || nibble == 12 || nibble == 16 || nibble == 20 {
                    buffer[place] = UInt8(ascii: "-")
                    place += 1
                }
                let word = nibble < 16 ? versioned : variant
                let digit = UInt8(truncatingIfNeeded: word >> UInt64(60 - 4 * (nibble & 15))) & 15
                buffer[place] = digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
                place += 1
            }
            return place
        }
    }
}
