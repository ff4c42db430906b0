/// The encoding of a counter in its node: big-endian, with the width that the node's creator chose.
package enum CounterForm: Hashable, Sendable {
    /// 4 bytes, as used by Curator's `DistributedAtomicInteger` and `SharedCount`, and by kazoo's `Counter` with
    /// `support_curator`.
    case four
    /// 8 bytes, as used by Conclave and by Curator's `DistributedAtomicLong`.
    case eight

    /// Decodes a number and its width. Empty data is an 8-byte 0, and any other length than 4 or 8 gives `nil`, unless
    /// the extra byte is the mark of `DecimalText`.
    package static func decode(_ stored: [UInt8]) -> (number: Int64, form: CounterForm)? {
        let bytes = DecimalText.unmarked(stored)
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

extension ValueCoding<Int64> {
    /// The coding of a counter, which passes through all numbers, including those whose bytes look like text.
    static var counter: Self {
        Self {
            guard let (number, _) = CounterForm.decode($0) else { throw InvalidConfiguration("neither 8 bytes nor 4") }
            return number
        } write: {
            CounterBlock.encode($0)
        }
    }
}

extension Int64: ConfigurationValue {
    /// Decodes 8 big-endian bytes, as Curator's `DistributedAtomicLong` writes them, or 4. Empty data means 0.
    ///
    /// Decimal text is refused. Use `Int` for a number that people type.
    public init(configurationBytes bytes: [UInt8]) throws {
        try DecimalText.refuse(bytes, as: "Int64")
        self = try ValueCoding.counter.value(bytes)
    }

    /// Encodes the number as 8 big-endian bytes, followed by the byte 0xFF if they would look like decimal text.
    public func configurationBytes() throws -> [UInt8] { DecimalText.marked(CounterBlock.encode(self)) }
}

extension Int32: ConfigurationValue {
    /// Decodes 4 big-endian bytes, as Curator's `SharedCount` and `DistributedAtomicInteger` write them. Empty data
    /// means 0.
    ///
    /// Decimal text is refused. Use `Int` for a number that people type.
    public init(configurationBytes bytes: [UInt8]) throws {
        try DecimalText.refuse(bytes, as: "Int32")
        let bytes = DecimalText.unmarked(bytes)
        guard bytes.isEmpty || bytes.count == 4 else { throw InvalidConfiguration("not 4 bytes") }
        self = Int32(bitPattern: bytes.reduce(0) { $0 << 8 | UInt32($1) })
    }

    /// Encodes the number as 4 big-endian bytes, followed by the byte 0xFF if they would look like decimal text.
    public func configurationBytes() throws -> [UInt8] {
        DecimalText.marked((0..<4).map { UInt8(truncatingIfNeeded: self >> Int32(24 - 8 * $0)) })
    }
}
