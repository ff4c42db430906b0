/// The encoding of a counter in its node: big-endian, with the width that the node's creator chose.
package enum CounterForm: Hashable, Sendable {
    /// 4 bytes, as used by Curator's `DistributedAtomicInteger` and `SharedCount`, and by kazoo's `Counter` with
    /// `support_curator`.
    case four
    /// 8 bytes, as used by Conclave and by Curator's `DistributedAtomicLong`.
    case eight

    /// Decodes a number and its width. Empty data is an 8-byte 0, and any other length than 4 or 8 gives `nil`.
    package static func decode(_ bytes: [UInt8]) -> (number: Int64, form: CounterForm)? {
        if bytes.count == 4 {
            return (Int64(Int32(bitPattern: bytes.reduce(0) { $0 << 8 | UInt32($1) })), .four)
        }
        return CounterBlock.decode(bytes).map { ($0, .eight) }
    }

    /// Encodes a number with this width; returns `nil` if it does not fit.
    package func encode(_ number: Int64) -> [UInt8]? {
        switch self {
        case .four: Int32(exactly: number) == nil ? nil : Array(CounterBlock.encode(number).suffix(4))
        case .eight: CounterBlock.encode(number)
        }
    }
}

extension Int64: ConfigurationValue {
    /// Decodes 8 big-endian bytes, as Curator's `DistributedAtomicLong` writes them, or 4. Empty data means 0.
    public init(configurationBytes bytes: [UInt8]) throws {
        guard let (number, _) = CounterForm.decode(bytes) else { throw InvalidConfiguration("neither 8 bytes nor 4") }
        self = number
    }

    /// Encodes the number as 8 big-endian bytes.
    public func configurationBytes() throws -> [UInt8] { CounterBlock.encode(self) }
}

extension Int32: ConfigurationValue {
    /// Decodes 4 big-endian bytes, as Curator's `SharedCount` and `DistributedAtomicInteger` write them. Empty data
    /// means 0.
    public init(configurationBytes bytes: [UInt8]) throws {
        guard bytes.isEmpty || bytes.count == 4 else { throw InvalidConfiguration("not 4 bytes") }
        self = Int32(bitPattern: bytes.reduce(0) { $0 << 8 | UInt32($1) })
    }

    /// Encodes the number as 4 big-endian bytes.
    public func configurationBytes() throws -> [UInt8] {
        (0..<4).map { UInt8(truncatingIfNeeded: self >> Int32(24 - 8 * $0)) }
    }
}
