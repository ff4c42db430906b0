import ConclaveCore

/// The name of a sequential node: a prefix, and the ten digits that the server has appended.
package struct SequentialName {
    package let prefix: ArraySlice<UInt8>
    package let number: Int

    /// Returns `nil` if the name does not end in ten digits.
    package init?(_ name: ArraySlice<UInt8>) {
        guard name.count >= 10, let number = Int(decimal: name.suffix(10)) else { return nil }
        (prefix, self.number) = (name.dropLast(10), number)
    }

    /// Whether the node belongs to a reader, which can share a lock with other readers.
    package var isShared: Bool { has(ContenderMarks.read) || has(ContenderMarks.kazooRead) }

    /// Returns whether `mark`, one of ``ContenderMarks``, directly precedes the sequence number.
    package func has(_ mark: StaticString) -> Bool {
        prefix.suffix(mark.utf8CodeUnitCount).elementsEqual(mark.description.utf8)
    }

    /// The highest sequence number that recipes accept. It is one million below the point where the parent's counter
    /// overflows.
    package static let lastNumber = Int32.max - 1_000_000

    /// Returns the sequence number that the parent's next child will get. `cversion` counts creations and deletions, so
    /// adding the current number of children gives twice the number of creations.
    package static func nextNumber(below parent: Stat) -> Int32 {
        Int32(UInt32(bitPattern: parent.cversion &+ parent.numChildren) >> 1)
    }
}

extension Int {
    /// Parses ASCII digits. The caller must pass at most 18, so that the result cannot overflow.
    init?(decimal digits: ArraySlice<UInt8>) {
        self = 0
        for digit in digits {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
            self = self * 10 + Int(digit - UInt8(ascii: "0"))
        }
    }
}
