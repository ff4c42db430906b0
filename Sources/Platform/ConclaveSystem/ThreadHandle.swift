import CConclavePlatform
import ConclaveLibC
import Synchronization

/// A POSIX thread. The first call of ``join()`` joins it; if there is none, it is detached when the handle is released.
package final class ThreadHandle: Sendable {
    private enum State {
        case running(pthread_t)
        case joined
    }

    // SAFETY: pthread_t is a number with glibc and a pointer elsewhere. It is only given back to pthread functions.
    private struct Box: @unchecked Sendable { var state: State }
    private let box: Mutex<Box>

    private static let stackBytes = 2 << 20

    /// Starts a thread that runs `body` and then ends. The name is cut at 15 bytes on Linux.
    package init(name: String, _ body: @escaping @Sendable () -> Void) throws(SystemError) {
        let argument = Unmanaged.passRetained(StartArgument(name: name, body: body))
        #if canImport(Glibc)
        var thread = pthread_t()
        #else
        var thread: pthread_t?
        #endif
        // Set the stack size explicitly, because the defaults range from 128 KiB (musl) to 8 MiB (glibc).
        var attributes = pthread_attr_t()
        pthread_attr_init(&attributes)
        pthread_attr_setstacksize(&attributes, Self.stackBytes)
        defer { pthread_attr_destroy(&attributes) }
        let result = pthread_create(&thread, &attributes, runThread, argument.toOpaque())
        guard result == 0 else {
            argument.release()
            throw SystemError("pthread_create", errno: Errno(rawValue: result))
        }
        #if canImport(Glibc)
        box = Mutex(Box(state: .running(thread)))
        #else
        // pthread_create succeeded, so `thread` is set.
        box = Mutex(Box(state: .running(thread!)))
        #endif
    }

    /// Waits until the thread has ended: pthread_join(3). Any number of threads may call it, any number of times,
    /// except the thread itself.
    package func join() {
        box.withLock { box in
            guard case .running(let thread) = box.state else { return }
            pthread_join(thread, nil)
            box.state = .joined
        }
    }

    deinit {
        box.withLock { box in
            guard case .running(let thread) = box.state else { return }
            pthread_detach(thread)
        }
    }

    /// Names the calling thread. On Linux, the name is truncated to 15 bytes, and naming the main thread also names the
    /// process.
    package static func nameCurrent(_ name: String) { name.withCString { conclave_name_thread($0) } }

    /// Puts the calling thread to sleep. Use this only on threads that do nothing but wait for an external event.
    package static func pause(milliseconds: Int) {
        var wanted = timespec(tv_sec: milliseconds / 1_000, tv_nsec: milliseconds % 1_000 * 1_000_000)
        var left = timespec()
        while nanosleep(&wanted, &left) != 0, errno == EINTR { wanted = left }
    }

    /// An identifier of the calling thread that is unique among the running threads and is never 0.
    package static var currentID: UInt {
        #if canImport(Glibc)
        UInt(pthread_self())
        #else
        UInt(bitPattern: pthread_self())
        #endif
    }
}

private final class StartArgument: Sendable {
    let name: String
    let body: @Sendable () -> Void

    init(name: String, body: @escaping @Sendable () -> Void) {
        self.name = name
        self.body = body
    }
}

#if canImport(Darwin)
private func runThread(_ argument: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer? { start(argument) }
#else
private func runThread(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
    // ThreadHandle never passes a null argument to pthread_create.
    start(argument!)
}
#endif

private func start(_ argument: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer? {
    let argument = Unmanaged<StartArgument>.fromOpaque(argument).takeRetainedValue()
    argument.name.withCString { conclave_name_thread($0) }
    argument.body()
    return nil
}
