/// A queue in a circular buffer, with amortised constant-time appends and constant-time removal at both ends.
///
/// The capacity doubles as needed and has no limit, so the owner must bound the number of elements.
@usableFromInline
package struct RingBuffer<Element>: Sequence {
    @usableFromInline var slots: [Element?] = []
    @usableFromInline var head = 0
    @usableFromInline package private(set) var count = 0

    @inlinable
    package init() {}

    @inlinable
    package var isEmpty: Bool { count == 0 }

    @inlinable
    package var first: Element? { count == 0 ? nil : slots[head] }

    @inlinable
    package var last: Element? { count == 0 ? nil : slots[(head + count - 1) & (slots.count - 1)] }

    /// The element at `offset` from the front. The offset must be less than `count`.
    @inlinable
    package subscript(offset: Int) -> Element {
        @inline(__always) _read {
            precondition(offset >= 0 && offset < count, "the offset is out of bounds")
            // The unwrap cannot fail, because the `count` slots starting at `head` are all filled.
            yield slots[(head &+ offset) & (slots.count &- 1)]!
        }
    }

    @inlinable
    package mutating func append(_ element: consuming Element) {
        if count == slots.count { grow() }
        slots[(head + count) & (slots.count - 1)] = element
        count += 1
    }

    @inlinable
    package mutating func popFirst() -> Element? {
        guard count > 0 else { return nil }
        // Move the element out instead of copying it, because it may be large and hold many references.
        let element = slots[head].take()
        head = (head + 1) & (slots.count - 1)
        count -= 1
        return element
    }

    /// Removes and returns the first element if it satisfies the predicate.
    @inlinable
    package mutating func popFirst(where predicate: (borrowing Element) -> Bool) -> Element? {
        // The unwrap cannot fail, because the slot at `head` is filled whenever `count` is positive.
        guard count > 0, predicate(slots[head]!) else { return nil }
        return popFirst()
    }

    @inlinable
    package mutating func popLast() -> Element? {
        guard count > 0 else { return nil }
        let slot = (head + count - 1) & (slots.count - 1)
        let element = slots[slot]
        slots[slot] = nil
        count -= 1
        return element
    }

    @inlinable
    package mutating func removeAll() { self = RingBuffer() }

    @inlinable
    mutating func grow() {
        var larger = [Element?](repeating: nil, count: Swift.max(4, slots.count * 2))
        for index in 0..<count { larger[index] = slots[(head + index) & (slots.count - 1)] }
        slots = larger
        head = 0
    }

    @inlinable
    package func makeIterator() -> AnyIterator<Element> {
        var index = 0
        return AnyIterator {
            guard index < count else { return nil }
            defer { index += 1 }
            return slots[(head + index) & (slots.count - 1)]
        }
    }
}

extension RingBuffer: Sendable where Element: Sendable {}
