// What the modules Darwin and Musl declare in Swift beside their C headers, as far as this package uses it.
// Only the types count: nothing here is run. Add a declaration only if the real modules have it.

#if os(macOS)
@_exported import Darwin

public typealias SignalHandler = sig_t
public var stdin: UnsafeMutablePointer<FILE> { fatalError() }
public var stdout: UnsafeMutablePointer<FILE> { fatalError() }
public var stderr: UnsafeMutablePointer<FILE> { fatalError() }
public var CLOCK_REALTIME: clockid_t { fatalError() }
#else
@_exported import SwiftCLibrary

public typealias SignalHandler = @convention(c) (Int32) -> Void
#endif

public var errno: Int32 {
    get { fatalError() }
    set { fatalError() }
}

public var SIG_DFL: SignalHandler? { fatalError() }
public var SIG_IGN: SignalHandler { fatalError() }

public var S_IFMT: mode_t { fatalError() }
public var S_IFDIR: mode_t { fatalError() }
public var S_IFREG: mode_t { fatalError() }
public var S_IROTH: mode_t { fatalError() }

public func open(_: UnsafePointer<CChar>, _: Int32) -> Int32 { fatalError() }
public func open(_: UnsafePointer<CChar>, _: Int32, _: mode_t) -> Int32 { fatalError() }
public func fcntl(_: Int32, _: Int32) -> Int32 { fatalError() }
public func fcntl(_: Int32, _: Int32, _: Int32) -> Int32 { fatalError() }
public func fcntl(_: Int32, _: Int32, _: UnsafeMutableRawPointer) -> Int32 { fatalError() }
