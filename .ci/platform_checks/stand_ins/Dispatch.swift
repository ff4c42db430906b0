// The part of Dispatch that the package uses.

public final class DispatchSemaphore: Sendable {
    public init(value: Int) {}

    @discardableResult
    public func signal() -> Int { 0 }

    @available(*, noasync)
    public func wait() {}

    @available(*, noasync)
    public func wait(timeout: DispatchTime) -> DispatchTimeoutResult { fatalError() }
}

public enum DispatchTimeoutResult: Sendable { case success, timedOut }

public struct DispatchTime: Sendable {
    public static func now() -> DispatchTime { fatalError() }
    public var uptimeNanoseconds: UInt64 { fatalError() }
}

public func + (_: DispatchTime, _: Double) -> DispatchTime { fatalError() }

public class DispatchQueue: @unchecked Sendable {
    public init(label: String) {}
    public class func global() -> DispatchQueue { fatalError() }
    public func async(execute: @escaping @Sendable () -> Void) {}
}

public protocol DispatchSourceTimer: AnyObject, Sendable {
    func schedule(deadline: DispatchTime)
    func setEventHandler(handler: (() -> Void)?)
    func activate()
    func resume()
    func cancel()
}

public protocol DispatchSourceSignal: AnyObject, Sendable {
    func resume()
    func cancel()
}

public class DispatchSource {
    public class func makeSignalSource(signal: Int32, queue: DispatchQueue? = nil) -> any DispatchSourceSignal {
        fatalError()
    }
    public class func makeTimerSource(queue: DispatchQueue?) -> any DispatchSourceTimer { fatalError() }
}
