/// Wraps a value that belongs to one event loop, so that it can be passed between threads but used only on that loop.
// SAFETY: `value` is only reached through `withValue`, which traps off the loop; other threads call it inside
// `submit` or `perform`. Any thread may release it last, so no `deinit` in `value` may touch the loop's state.
package final class LoopConfined<Value>: @unchecked Sendable {
    private let loop: EventLoop
    private let value: Value

    package init(_ value: Value, on loop: EventLoop) {
        self.value = value
        self.loop = loop
    }

    package func withValue<R, Failure: Error>(_ body: (Value) throws(Failure) -> R) throws(Failure) -> R {
        precondition(loop.isCurrent, "used off its event loop")
        return try body(value)
    }
}
