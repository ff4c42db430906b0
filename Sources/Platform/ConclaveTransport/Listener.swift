import ConclaveCore
import ConclaveSystem

/// Accepts connections on an event loop.
///
/// If descriptors run out, pending connections would make the loop spin. The listener then frees a spare descriptor to
/// accept and close them, calls `onShortage`, and stops accepting for ``pauseMilliseconds``. Existing connections are
/// not affected.
///
/// The listener can also keep the process's last descriptors free for other uses, by immediately closing a connection
/// that takes one of them.
package final class Listener {
    /// Called for each new connection. The callback takes ownership of the socket.
    package typealias Acceptance = (_ socket: Socket, _ peer: SocketAddress?) -> Void
    /// Called when accepting fails for lack of descriptors or memory, with the number of pending connections that were
    /// closed.
    package typealias Shortage = (_ errno: Errno, _ closedCount: Int) -> Void

    static let acceptsPerTurn = 64
    /// How long the listener pauses after a shortage.
    package static let pauseMilliseconds: Int64 = 100

    package let loop: EventLoop
    private let socket: Socket
    private let reservedCount: Int
    private let acceptOne: (Socket) -> Socket.AcceptResult
    private let onAccept: Acceptance
    private let onShortage: Shortage
    private var watch: WatchToken?
    private var reserve: FileDescriptor?
    private var pause: TimerToken?

    /// Takes ownership of a listening socket, unless this throws. Call this on the loop, where the callbacks also run.
    ///
    /// - Parameters:
    ///   - reservedCount: how many of the process's descriptors connections must leave free.
    ///   - acceptOne: accepts one connection. Tests replace it to inject errors.
    package init(
        loop: EventLoop, socket: Socket, reservedCount: Int = 0,
        acceptOne: @escaping (Socket) -> Socket.AcceptResult = { $0.accept() },
        onShortage: @escaping Shortage = { _, _ in }, onAccept: @escaping Acceptance
    ) throws(SystemError) {
        self.loop = loop
        self.socket = socket
        self.reservedCount = reservedCount
        self.acceptOne = acceptOne
        self.onShortage = onShortage
        self.onAccept = onAccept
        // Without a spare descriptor, pending connections simply stay in the backlog during a shortage.
        reserve = try? FileDescriptor.reserve()
        do throws(SystemError) {
            watch = try loop.watch(socket.descriptor, for: .readable, handler: self)
        } catch {
            reserve?.close()
            throw error
        }
    }

    /// The listening address, including a port that the system chose, or `nil` once the listener is closed.
    package var address: SocketAddress? { watch == nil ? nil : socket.localAddress }

    /// Stops listening; connections that wait are refused by the system.
    package func close() {
        guard let watch else { return }
        loop.remove(watch)
        self.watch = nil
        release()
    }

    private func release() {
        socket.stopListening()
        reserve?.close()
        reserve = nil
        if let pause { loop.cancel(pause) }
        pause = nil
    }

    private func accept() {
        var refused = 0
        defer {
            if refused > 0 { onShortage(.tooManyOpenFiles, refused) }
        }
        for _ in 0..<Self.acceptsPerTurn {
            // The callback may close the listener.
            guard watch != nil else { return }
            switch acceptOne(socket) {
            case .accepted(let accepted, _) where accepted.descriptor.isAmongLast(reservedCount):
                accepted.close()
                refused += 1
            case .accepted(let accepted, let peer): onAccept(accepted, peer)
            case .aborted: continue
            case .wouldBlock: return
            case .failed(let errno): return backOff(after: errno)
            }
        }
    }

    private func backOff(after errno: Errno) {
        let closed = errno.isDescriptorShortage ? dropWaiting() : 0
        if let watch { loop.update(watch, to: []) }
        let end = loop.now.advanced(byMilliseconds: Self.pauseMilliseconds)
        pause = loop.schedule(at: end) { [weak self] in self?.wakeUp() }
        onShortage(errno, closed)
    }

    /// Uses the spare descriptor to accept and close pending connections, so that their clients can try another server
    /// immediately. Returns how many were closed.
    private func dropWaiting() -> Int {
        var count = 0
        for _ in 0..<Self.acceptsPerTurn {
            guard let held = reserve else { break }
            held.close()
            reserve = nil
            let result = acceptOne(socket)
            if case .accepted(let accepted, _) = result {
                accepted.close()
                count += 1
            }
            // Another thread may have taken the freed descriptor. If so, the listener tries again after its pause.
            reserve = try? FileDescriptor.reserve()
            guard case .accepted = result else { break }
        }
        return count
    }

    private func wakeUp() {
        pause = nil
        guard let watch else { return }
        // If there is still no spare descriptor, the listener works without one.
        if reserve == nil { reserve = try? FileDescriptor.reserve() }
        loop.update(watch, to: .readable)
    }
}

extension Listener: ReadinessHandler {
    package func ready(_ readiness: Readiness) { accept() }

    package func abandoned() {
        watch = nil
        release()
    }
}
