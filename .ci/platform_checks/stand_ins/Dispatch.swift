// The part of Dispatch that the package uses.

public final class DispatchSemaphore: Sendable {
    public init(value: Int) {}

    @discardableResult
    public func signal() -> Int { 0 }

    @available(*, noasync)
    public func wait() {}
}
