import ConclaveCore

/// The name of a sequential node: a prefix, and the ten digits that the server has appended.
package struct SequentialName {
    package let prefix: ArraySlice<UInt8>
    package let number: Int

    /// `nil` for any other name.
    package init?(_ name: ArraySlice<UInt8>) {
        guard name.count >= 10, let number = Int(decimal: name.suffix(10)) else { return nil }
        (prefix, self.number) = (name.dropLast(10), number)
    }

    /// Whether it is that of a reader, who holds a lock together with other readers.
    package var isShared: Bool { has(ContenderMarks.read) || has(ContenderMarks.kazooRead) }

    /// Whether one of ``ContenderMarks`` stands before the number.
    package func has(_ mark: StaticString) -> Bool {
        prefix.suffix(mark.utf8CodeUnitCount).elementsEqual(mark.description.utf8)
    }

    /// The last number that recipes accept: a million below the end of the parent's counter.
    package static let lastNumber = Int32.max - 1_000_000

    /// The number of a node's next child: `cversion` is twice the number of children ever made, less the number of those there are.
    package static func nextNumber(below parent: Stat) -> Int32 {
        Int32(UInt32(bitPattern: parent.cversion &+ parent.numChildren) >> 1)
    }
}

extension Int {
    /// - Parameter digits: at most 18.
    init?(decimal digits: ArraySlice<UInt8>) {
        self = 0
        for digit in digits {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
            self = self * 10 + Int(digit - UInt8(ascii: "0"))
        }
    }
}
