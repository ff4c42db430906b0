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
