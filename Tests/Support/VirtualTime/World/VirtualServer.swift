import ConclaveCore
import ConclaveReplica
import ConclaveServer
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Drives the real state machine of a standalone server in a ``VirtualWorld``, on a simulated disk.
// Safe to share: only the scheduler's thread uses the server.
final class VirtualServer: @unchecked Sendable {
    /// How long the disk takes for a batch of requests.
    private static let syncNanoseconds: ClosedRange<Int64> = 50_000...1_000_000

    private let scheduler: Scheduler
    private let timer: VirtualTimer
    private var replica: ReplicaMachine
    private var performer: StoragePerformer<SimulatedDisk>
    private var unstored: [StorageRequest] = []
    private var links: [ConnectionID: any TestLink] = [:]
    /// All connections that the server has accepted. Unlike a dictionary, this list has the same order in every run.
    private var accepted: [any TestLink] = []
    private var isStopped = false

    init(_ configuration: ServerConfiguration, disk: SimulatedDisk, on scheduler: Scheduler) throws {
        (self.scheduler, timer) = (scheduler, VirtualTimer(on: scheduler))
        var (options, tree, storage) = (configuration.serverOptions, TreeOptions(), StorageOptions())
        (options.turnNanoseconds, tree.extendedTypes, storage.preallocateBytes) = (nil, options.extendedTypes, 4_096)
        var recovery = Recovery(disk: disk, dataDirectory: "/data", logDirectory: "/data", options: storage)
        var loader = TreeLoader(options: tree)
        let store = try recovery.open(into: &loader).store
        let server = ServerMachine(options: options, tree: loader.tree, commandWords: ["isro"], at: scheduler.moment)
        replica = ReplicaMachine(alone: server, now: scheduler.now)
        performer = StoragePerformer(store, for: replica)
        handle { $0.handle(.start, at: $1) }
    }

    var disk: SimulatedDisk { performer.store.disk }

    /// Describes each watch that a client has set.
    var watches: [String] { replica.inspector.watches.watchersByPath.map { "a watch on \($0.path.text)" }.sorted() }

    func accept(_ link: any TestLink) {
        guard !isStopped else { return link.cut() }
        let id = replica.connectionOpened(peer: "127.0.0.1:4000", peerAddress: "127.0.0.1", at: scheduler.moment)
        links[id] = link
        accepted.append(link)
        link.receive { [self] bytes in
            if let bytes { return handle { $0.received(bytes.span, on: id, at: $1) } }
            links[id] = nil
            handle { $0.handle(.closed, on: id, at: $1) }
        }
    }

    /// Ends a session as if its timeout had passed, and returns whether the session existed.
    func expire(_ session: SessionID) -> Bool {
        var existed = false
        handle { existed = $0.expire(session, at: $1) == true }
        return existed
    }

    func stop() {
        isStopped = true
        timer.cancel()
        for link in exchange(&accepted, with: []) { link.cut() }
    }

    /// Gives the machine an event, and carries out all actions that follow from it.
    private func handle(_ event: (inout ReplicaMachine, Moment) -> Void) {
        guard !isStopped else { return }
        let moment = scheduler.moment
        event(&replica, moment)
        while true {
            var output = ReplicaOutput()
            replica.handle(.turn, at: moment)
            replica.takeOutput(into: &output, endsTurn: true)
            if output.isEmpty { break }
            if unstored.isEmpty, !output.storage.isEmpty { scheduler.after(Self.syncNanoseconds) { self.store() } }
            unstored += output.storage
            for action in output.clients { perform(action) }
            for id in output.flushable {
                flush(id)
                replica.handle(.drained, on: id, at: moment)
            }
        }
        timer.fire(by: replica.nextDeadline) { self.handle { $0.handle(.tick, at: $1) } }
    }

    private func store() {
        handle { replica, moment in
            for request in exchange(&unstored, with: []) {
                do {
                    if let report = try performer.perform(request) { replica.handle(.stored(report), at: moment) }
                } catch {
                    preconditionFailure("a disk without faults has failed: \(error)")
                }
            }
        }
    }

    private func perform(_ action: ServerAction) {
        switch action {
        case .close(let id, _):
            flush(id)
            links[id]?.cut()
        case .pauseReading(let id): links[id]?.pauseReading()
        case .resumeReading(let id): links[id]?.resumeReading()
        case .command(_, let id): replica.handle(.answered("rw"), on: id, at: scheduler.moment)
        case .judgeKerberos, .log: break
        }
    }

    private func flush(_ id: ConnectionID) {
        guard let link = links[id] else { return }
        replica.flush(id) { bytes, _ in link.send(bytes) }
    }
}
