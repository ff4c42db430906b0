import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// What a session's tasks and its loop share; see ``SessionDriver``.
struct DriverState {
    var machine: SessionMachine
    var waiters = WaiterTable()
    /// Where the outcomes of pipelines' requests go.
    var pipelined: [RequestID: OneShot<RequestOutcome>] = [:]
    var watches: [WatcherID: WatchTarget] = [:]

    /// Fired when the hold window closes; then those who come later wait for the next time.
    var holdEnd = OneShot<HoldEnd>()
    /// Called at the same time, for those who keep no task waiting.
    var holdObservers: [UInt64: @Sendable (HoldEnd) -> Void] = [:]
    /// Whether the servers are known to be away.
    private(set) var isInOutage = false
    /// Fired when they come to be so, and replaced when one answers.
    private(set) var outage = OneShot<Void>()
    /// When the session ended, if that was because no server answered.
    private(set) var endedInOutage: Instant?
    var observers: [UInt64: AsyncStream<SessionState>.Continuation] = [:]
    var nextObserver: UInt64 = 0
    /// In the order in which they came, so that a simulated program always goes the same way.
    var observersInOrder: [AsyncStream<SessionState>.Continuation] {
        observers.sorted { $0.key < $1.key }.map(\.value)
    }

    /// The present connection, if it is open.
    private var connection: (any ClientConnection)?
    private var link: UInt32 = 0
    /// Somebody is sending.
    private var isSending = false
    /// The connection took no more; the loop waits until it does.
    private var isBlocked = false
    /// What it did not take.
    private var unsent: (bytes: [UInt8], offset: Int)?
    private var spare: [UInt8] = []

    /// An output buffer that has grown beyond this is given back.
    private static let retainedBytes = 1 << 18

    init(_ machine: SessionMachine) { self.machine = machine }

    // MARK: Outages

    /// - Returns: what is to be fired, outside of the lock; `nil` if the outage had begun before.
    mutating func beginOutage() -> OneShot<Void>? { exchange(&isInOutage, with: true) ? nil : outage }

    mutating func endOutage() {
        if exchange(&isInOutage, with: false) { outage = OneShot() }
    }

    /// Lets the machine do what is due. If that ends the session, no server has said so.
    mutating func tick(now: Instant) {
        guard machine.end == nil else { return }
        machine.tick(now: now)
        if machine.end != nil, machine.hasTriedAllHosts { endedInOutage = now }
    }

    // MARK: Sending

    mutating func opened(_ link: UInt32, _ connection: any ClientConnection) {
        self.connection = connection
        self.link = link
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

    /// Takes the right to send and what there is to be sent; `nil` if there is nothing, or somebody else has the right
    /// and will take it along.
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

    /// What came of a job.
    enum Sent {
        case done
        case more(SendJob)
        /// The loop must say when the socket takes bytes again.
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
        // A failure is also seen by the loop, which knows what to do.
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

/// Where the events of a watch go.
enum WatchTarget {
    case once(WatchCell)
    case persistent(EventQueue)
}
