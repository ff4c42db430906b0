import Synchronization

/// The current value of a ``LiveConfiguration``.
///
/// The read is inlinable, so that the caller's compiler specialises it for the value's type. Without that, a read spends
/// most of its time looking up the metadata of the generic mutex.
@usableFromInline
final class LiveValue<Value: Sendable>: Sendable {
    @usableFromInline let mutex: Mutex<Value>

    init(_ value: Value) { mutex = Mutex(value) }

    @inlinable
    var current: Value { mutex.withLock { $0 } }

    func replace(with value: Value) { mutex.withLock { $0 = value } }
}
