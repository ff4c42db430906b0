import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage

/// Up to five machines at two sites, with their links and disks, in simulated time. It carries out the actions of the
/// servers.
final class OperatedEnsemble {
    private struct Link {
        let port: PeerPort
        let ends: [(server: OperatedServer, life: Int)]
    }

    let settings: OperatorRun.Settings
    let servers: [OperatedServer]
    var random: SeededRandom
    private(set) var time: Int64 = 0
    /// The wall clock at `time` 0, in milliseconds since 1970.
    var wallOrigin: Int64 = 1_700_000_000_000
    /// The servers that are cut off from all others.
    private(set) var away: [ServerID] = []
    /// The log of the run, or `nil` if none is kept.
    var trace: [String]?
    private(set) var failure: (rule: String, text: String)?
    /// Called with the bytes that a server sends to a client.
    var onOutput: (OperatedServer, ConnectionID, [UInt8]) -> Void = { _, _, _ in }
    /// Called when a server has performed a storage request.
    var onStored: (OperatedServer) -> Void = { _ in }
    /// The scheduled work, sorted with the latest first.
    private var planned: [(time: Int64, work: () -> Void)] = []
    private var links: [(id: LinkID, link: Link)] = []
    private var serial: UInt64 = 0

    init(_ settings: OperatorRun.Settings, random: SeededRandom, machines: Int = 5) {
        self.settings = settings
        servers = (1...machines).map(OperatedServer.init)
        self.random = random
    }

    var moment: Moment { Moment(Instant(milliseconds: 1_000 + time), WallTime(milliseconds: wallOrigin + time)) }

    func note(_ text: @autoclosure () -> String) { if trace != nil { trace?.append("\(time) ms: " + text()) } }

    func fail(_ rule: String, _ text: String) { failure = failure ?? (rule, text) }

    // MARK: Time

    private func plan(in milliseconds: Int64, _ work: @escaping () -> Void) {
        let due = time + milliseconds
        planned.insert((due, work), at: (planned.lastIndex { $0.time > due } ?? -1) + 1)
    }

    /// Schedules work for a server. The work is dropped if the server's process has ended by then.
    private func plan(
        for server: OperatedServer, life: Int, in milliseconds: Int64, _ work: @escaping (OperatedServer) -> Void
    ) {
        plan(in: milliseconds) { [unowned self] in
            guard server.life == life, server.isRunning else { return }
            work(server)
            serve(server)
        }
    }

    func advance(_ milliseconds: Int64) {
        let end = time + milliseconds
        while failure == nil {
            while let next = planned.last, next.time <= time {
                planned.removeLast()
                next.work()
            }
            var next = end
            for server in servers {
                if server.nextDeadline <= moment.now {
                    server.replica?.handle(.tick, at: moment)
                    serve(server)
                }
                let deadline = min(
                    server.nextDeadline, moment.now.advanced(byMilliseconds: 1_000))
                next = min(next, time + max(1, deadline.milliseconds(since: moment.now)))
            }
            guard time < end else { return }
            time = max(time, min(next, planned.last?.time ?? end))
        }
    }

    // MARK: Processes

    /// - Returns: the error with which the server refuses to start, or `nil` if it runs.
    @discardableResult
    func start(_ server: OperatedServer) -> StorageError? {
        guard !server.isRunning else { return nil }
        note("S\(server.id) starts: \(server.manner)")
        do { try server.start(settings, seed: random.next(), at: moment) } catch {
            note("S\(server.id) refuses: \(error)")
            return error
        }
        serve(server)
        return nil
    }

    /// - Parameter survival: how much unsynced data survives. If it is `nil`, this is chosen at random.
    func stop(_ server: OperatedServer, leaving survival: Survival? = nil) {
        guard server.isRunning else { return }
        note("S\(server.id) is killed")
        let survivals: [Survival] = [.everything, .everything, .nothing, .some]
        server.stop(survival ?? survivals[random.index(below: survivals.count)], seed: random.next())
        closeLinks(of: server)
    }

    func setAway(_ ids: [ServerID]) {
        note("away: \(ids)")
        away = ids
        for server in servers where ids.contains(server.id) { closeLinks(of: server) }
    }

    /// Carries out a server's pending actions.
    func serve(_ server: OperatedServer) {
        var isBusy = server.isRunning
        while isBusy {
            server.replica?.handle(.turn, at: moment)
            var output = ReplicaOutput()
            server.replica?.takeOutput(into: &output, endsTurn: false)
            for action in output.actions { perform(action, of: server) }
            for connection in output.flushable {
                var bytes: [UInt8] = []
                server.replica?.flush(connection) { sent, _ in bytes = sent }
                onOutput(server, connection, bytes)
            }
            isBusy = !output.actions.isEmpty || !output.flushable.isEmpty
        }
        var output = ReplicaOutput()
        server.replica?.takeOutput(into: &output, endsTurn: true)
        for order in output.storage {
            server.diskBusyUntil =
                max(server.diskBusyUntil, time) + (order.syncs ? random.between(0...settings.diskMilliseconds) : 0)
            plan(for: server, life: server.life, in: server.diskBusyUntil - time) { [unowned self] in
                store(order, at: $0)
            }
        }
        server.refresh()
    }

    private func store(_ order: StorageRequest, at server: OperatedServer) {
        defer { onStored(server) }
        do {
            guard let report = try server.performer?.perform(order) else { return }
            server.replica?.handle(.stored(report), at: moment)
        } catch {
            fail("storage fails only with its disk", "server \(server.id): \(error)")
        }
        guard settings.planted == .keepsNothing else { return }
        for path in server.disk.paths where path.contains(FileName.replaced) { server.disk.lose(path) }
    }

    private func perform(_ action: ReplicaAction, of server: OperatedServer) {
        switch action {
        case .link(let action): perform(action, of: server)
        case .advise(let remedy, let event):
            server.remedies[event] = remedy
            perform(.log(event), of: server)
        case .log(let event):
            server.said.append(event)
            note("S\(server.id) \(event.level): \(event.message)")
        case .adopt, .announced, .restart, .roleChanged: break
        }
    }

    // MARK: Links

    private func delay(_ one: OperatedServer, _ other: OperatedServer) -> Int64 {
        settings.distant.contains(one.id) == settings.distant.contains(other.id) ? 1 : settings.distanceMilliseconds
    }

    private func perform(_ action: LinkAction, of server: OperatedServer) {
        switch action {
        case .dial(let port, let id, _): dial(servers[Int(id.rawValue) - 1], port, from: server)
        case .send(let id, let bytes), .sendLater(let id, let bytes), .stream(let id, let bytes):
            guard let link = links.first(where: { $0.id == id })?.link,
                let other = link.ends.first(where: { $0.server !== server })
            else { return }
            plan(for: other.server, life: other.life, in: delay(server, other.server)) { [unowned self] in
                $0.replica?.received(bytes.span, on: id, link.port, at: moment)
            }
            guard case .stream = action else { return }
            plan(for: server, life: server.life, in: 0) { [unowned self] in
                $0.replica?.handle(.drained(id, link.port), at: moment)
            }
        case .close(let id, _): close(id, by: server)
        case .setReading: break
        }
    }

    private func dial(_ other: OperatedServer, _ port: PeerPort, from server: OperatedServer) {
        let (life, way) = (server.life, delay(server, other))
        plan(for: server, life: life, in: 2 * way) { [unowned self] server in
            var id: LinkID?
            if other.isRunning, !away.contains(other.id), !away.contains(server.id) {
                serial += 1
                let link = LinkID(rawValue: serial)
                links.append((link, Link(port: port, ends: [(server, life), (other, other.life)])))
                other.replica?.handle(.accepted(link, port), at: moment)
                id = link
            }
            server.replica?.handle(
                id.map { .dialled(port, other.id, $0) } ?? .dialFailed(port, other.id, reason: "no answer"), at: moment)
            serve(other)
        }
    }

    private func close(_ id: LinkID, by server: OperatedServer) {
        guard let index = links.firstIndex(where: { $0.id == id }) else { return }
        let link = links.remove(at: index).link
        for end in link.ends {
            plan(for: end.server, life: end.life, in: end.server === server ? 0 : delay(server, end.server)) {
                [unowned self] in
                $0.replica?.handle(.closed(id, link.port), at: moment)
            }
        }
    }

    private func closeLinks(of server: OperatedServer) {
        for (id, link) in links where link.ends.contains(where: { $0.server === server }) { close(id, by: server) }
    }
}
