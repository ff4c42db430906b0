import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// The state that calling tasks and the event loop share. ``SessionDriver`` protects it with one lock.
struct DriverState {
    var machine: SessionMachine
    var waiters = WaiterTable()
    /// The promise to fulfil for each pending request of a ``Pipeline``.
    var pipelined: [RequestID: OneShot<RequestOutcome>] = [:]
    var watches: [WatcherID: WatchTarget] = [:]

    /// Fires when the hold window closes, meaning that the session may have expired. It is then replaced, so that later
    /// callers wait for the window to close again.
    var holdEnd = OneShot<ZooKeeperClient.HoldEnd>()
    /// Callbacks that run when `holdEnd` fires, for callers that do not want to keep a task waiting.
    var holdObservers: [UInt64: @Sendable (ZooKeeperClient.HoldEnd) -> Void] = [:]
    /// Whether the servers are known to be unreachable.
    private(set) var isInOutage = false
    /// Fires when an outage begins, and is replaced when the outage ends.
    private(set) var outage = OneShot<Void>()
    /// The time at which the session ended, if it ended because no server was reachable.
    private(set) var endedInOutage: Instant?
    var observers: [UInt64: AsyncStream<SessionState>.Continuation] = [:]
    var nextObserver: UInt64 = 0
    /// The state observers in registration order, which keeps simulations deterministic.
    var observersInOrder: [AsyncStream<SessionState>.Continuation] {
        observers.sorted { $0.key < $1.key }.map(\.value)
    }

    /// The time at which the client was closed, if the session was certain to be alive then.
    var closedWhileAliveAt: Instant?
    /// Whether a message from a server ended the session, such as the reply to the close request.
    var wasEndedByServer = false
    /// Whether any server has accepted a connection, with or without granting a session.
    private(set) var hasOpenedConnection = false

    /// The current connection, or `nil` if none is open.
    private var connection: (any ClientConnection)?
    private var link: UInt32 = 0
    /// Whether a task or the event loop is currently writing to the connection.
    private var isSending = false
    /// Whether the socket's send buffer is full. The event loop resumes sending when the socket becomes writable.
    private var isBlocked = false
    /// A partly written buffer, and the offset of its first unsent byte.
    private var unsent: (bytes: [UInt8], offset: Int)?
    private var spare: [UInt8] = []

    /// An output buffer with a larger capacity than this is freed instead of being reused.
    private static let retainedBytes = 1 << 18

    init(_ machine: SessionMachine) { self.machine = machine }

    // MARK: Outages

    /// Marks the start of an outage. Returns the signal that the caller must fire after releasing the lock, or `nil` if
    /// an outage was already in progress.
    mutating func beginOutage() -> OneShot<Void>? { exchange(&isInOutage, with: true) ? nil : outage }

    mutating func endOutage() {
        if exchange(&isInOutage, with: false) { outage = OneShot() }
    }

    /// Runs the machine's timers, and records the time if they end the session because no server was reachable.
    mutating func tick(now: Instant) {
        guard machine.end == nil else { return }
        machine.tick(now: now)
        if machine.end != nil, machine.hasTriedAllHosts { endedInOutage = now }
    }

    // MARK: Sending

    mutating func opened(_ link: UInt32, _ connection: any ClientConnection) {
        self.connection = connection
        self.link = link
        hasOpenedConnection = true
        isBlocked = false
        unsent = nil
    }

    mutating func closed(_ link: UInt32) {
        guard link == self.link else { return }
        connection = nil
        isBlocked = false
        unsent = nil
    }

    mutating func unblocked() { isBlocked = false }

    /// Makes the caller the only writer, and returns the bytes to write. Returns `nil` if nothing can be written now,
    /// or if another writer is active and will pick up the bytes.
    mutating func beginSending() -> SendJob? {
        guard !isSending, !isBlocked, let connection else { return nil }
        if let rest = unsent {
            unsent = nil
            isSending = true
            return SendJob(connection: connection, bytes: rest.bytes, offset: rest.offset)
        }
        guard machine.hasOutput else { return nil }
        isSending = true
        var bytes: [UInt8] = []
        swap(&bytes, &spare)
        machine.takeOutput(into: &bytes)
        return SendJob(connection: connection, bytes: bytes, offset: 0)
    }

    /// The writer's next step after one write to the socket.
    enum Sent {
        case done
        case more(SendJob)
        /// The socket is full, so the event loop must wait for it to become writable.
        case blocked
    }

    mutating func finished(_ job: consuming SendJob, _ result: TransferResult) -> Sent {
        isSending = false
        let isCurrent = job.connection === connection
        switch result {
        case .bytes(let count) where isCurrent && job.offset + count < job.bytes.count:
            unsent = (job.bytes, job.offset + count)
        case .wouldBlock where isCurrent:
            unsent = (job.bytes, job.offset)
            isBlocked = true
            return .blocked
        // A write error needs no handling here, because the event loop also notices the broken connection.
        case .bytes, .wouldBlock, .failed:
            if spare.capacity == 0, job.bytes.capacity <= Self.retainedBytes {
                spare = job.bytes
                job.bytes = []
                spare.removeAll(keepingCapacity: true)
            }
            if case .failed = result, isCurrent { return .done }
        }
        return beginSending().map(Sent.more) ?? .done
    }
}

/// Bytes that one task or the loop is sending.
struct SendJob {
    let connection: any ClientConnection
    var bytes: [UInt8]
    var offset: Int
}

/// The destination of a watch's events.
enum WatchTarget {
    case once(WatchCell)
    case persistent(EventQueue)
}
