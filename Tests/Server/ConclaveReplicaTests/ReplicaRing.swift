import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator
import ConclaveStartup
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// Whole servers of an ensemble, with a network and disks that take no time.
///
/// Servers have the ids 1, 2, 3 ….
struct ReplicaRing {
    private struct Link {
        let ends: [ServerID]
        let port: PeerPort
    }

    private(set) var nodes: [ReplicaMachine]
    private(set) var now = Instant(milliseconds: 1_000_000)
    /// Which roles each server has had, in order.
    private(set) var roles: [[ServingRole]]
    /// What each server has told its operator.
    private(set) var notes: [ServerID: [String]] = [:]
    private(set) var remedies: [ServerID: [Remedy]] = [:]
    private(set) var closed: [ConnectionID: DropReason] = [:]
    private var links: [LinkID: Link] = [:]
    private var serial: UInt64 = 0
    private var cut: Set<ServerID> = []
    private var received: [ConnectionID: FrameDecoder] = [:]
    /// Nothing that servers say to elect somebody arrives.
    var isElectionSilent = false
    /// Dials that lead nowhere, and are not answered either.
    var isSwallowed: (_ from: ServerID, _ to: ServerID, PeerPort) -> Bool = { _, _, _ in false }
    /// Dials that fail.
    var isRefused: (_ from: ServerID, _ to: ServerID, PeerPort) -> Bool = { _, _, _ in false }
    /// A server falls silent when it is about to send its quorum port's packet with that number.
    var hangsAtPacket: (server: ServerID, count: Int)?
    /// For how many milliseconds each server has waited for a processor.
    var processorWaits: [ServerID: Int64] = [:]
    /// Servers that nothing reaches, and those that reach nobody; their connections stay open. What was sent waits.
    private var deaf: Set<ServerID> = []
    private var mute: Set<ServerID> = []
    private var delayed: [(LinkAction, ServerID)] = []
    /// Background jobs of all servers that wait; `nil` if they are done at once.
    private var waitingBackgroundJobs: [(StorageRequest, Int)]?
    /// What disks that stand still have been ordered.
    private var waitingOrders: [ServerID: [StorageRequest]] = [:]
    /// How long a server's next sync takes.
    var syncMilliseconds: (ServerID) -> Int64 = { _ in 0 }
    /// Reports that wait for slow syncs, in the order of their requests.
    private var slowReports: [(due: Instant, index: Int, report: StorageReport?)] = []
    private var disks: [StoragePerformer<SimulatedDisk>] = []
    /// Connections that a server does not read at the moment, with what has come on them.
    private var unread: [LinkID: [UInt8]] = [:]

    var moment: Moment { Moment(now, WallTime(milliseconds: 1_700_000_000_000 + now.milliseconds)) }

    /// - Parameters:
    ///   - apart: whether the servers begin without reaching each other.
    ///   - observers: how many of them have no vote: the last ones.
    ///   - blank: servers that have lost their data, and may not begin with an empty tree.
    init(
        _ count: Int = 3, apart: Bool, tick: Int64 = 2000, observers: Int = 0, blank: Set<ServerID> = [],
        rules: StorageRules = StorageRules(), snapshotEvery: Int = 100_000,
        configure: (inout ServerOptions) -> Void = { _ in }, ensemble: (inout EnsembleOptions) -> Void = { _ in }
    ) throws {
        let members = (1...count).map { number in
            EnsembleMember(
                id: ServerID(rawValue: Int64(number)),
                addresses: [.init(host: "s\(number)", quorumPort: 1, electionPort: 2)],
                role: number > count - observers ? .observer : .participant)
        }
        let configuration = try EnsembleConfiguration(members: members)
        roles = members.map { _ in [] }
        nodes = []
        for member in members {
            var options = EnsembleOptions(myID: member.id)
            options.tickMilliseconds = tick
            ensemble(&options)
            var serverOptions = ServerOptions()
            serverOptions.tickMilliseconds = tick
            serverOptions.serverID = UInt8(member.id.rawValue)
            configure(&serverOptions)
            if options.leaderTimeoutMilliseconds > 0 { options.settings = MemberSettings(options, serverOptions) }
            var storage = StorageOptions()
            storage.snapshotEvery = snapshotEvery
            storage.autoCreate = !blank.contains(member.id)
            let (node, disk) = try Self.start(
                on: SimulatedDisk(), storage, options, serverOptions, configuration, member.role, moment, rules)
            nodes.append(node)
            disks.append(disk)
        }
        if apart { cut = Set(members.map(\.id)) }
        for index in nodes.indices { nodes[index].handle(.start, at: moment) }
        settle()
    }

    private static func start(
        on disk: SimulatedDisk, _ storage: StorageOptions, _ options: EnsembleOptions,
        _ serverOptions: ServerOptions, _ configuration: EnsembleConfiguration, _ role: EnsembleMember.Role,
        _ moment: Moment, _ rules: StorageRules
    ) throws -> (ReplicaMachine, StoragePerformer<SimulatedDisk>) {
        var storage = storage
        storage.preallocateBytes = 4_096
        var plan = StartPlan(member: .init(options.myID, of: configuration), at: moment.wall)
        plan.createsDatabase = storage.autoCreate
        var tree = TreeOptions()
        tree.digestEnabled = serverOptions.digestEnabled
        var opener = DataOpener(
            plan, StoppedDirectory(disk: disk, dataDirectory: "/data", logDirectory: "/data", options: storage),
            loader: TreeLoader(options: tree, keepingRecent: (100, .max)), seed: storage.seed)
        let opened = try opener.open()
        let (store, found) = (opened.store, opened.found)
        var loader = opened.loader
        let (recovered, epochs) = (found.recovered, found.epochs)
        let server = ServerMachine(options: serverOptions, tree: loader.tree, commandWords: [], at: moment)
        var node = ReplicaMachine(
            options: options, configuration: configuration, role: role, server: server, rules: rules,
            acceptedEpoch: epochs.accepted,
            currentEpoch: epochs.current, hasDatabase: !recovered.isBlank, history: loader.takeRecent(),
            now: moment.now)
        node.assess(found)
        return (node, StoragePerformer(store, for: node))
    }

    // MARK: Driving

    /// Nobody reaches the server any more.
    mutating func cut(_ id: ServerID) {
        cut.insert(id)
        for (link, value) in links.sorted(by: { $0.key.rawValue < $1.key.rawValue }) where value.ends.contains(id) {
            links[link] = nil
            for end in value.ends { nodes[Self.index(end)].handle(.closed(link, value.port), at: moment) }
        }
        settle()
    }

    mutating func heal() { cut = [] }
    mutating func heal(_ id: ServerID) { cut.remove(id) }

    func disk(_ id: ServerID) -> SimulatedDisk { disks[Self.index(id)].store.disk }

    /// The tree in a server's memory gets a value that no transaction has written.
    mutating func spoilTree(of id: ServerID) {
        var (tree, effects) = (nodes[Self.index(id)].tree, TreeEffects())
        let header = TransactionHeader(session: .none, cxid: 0, zxid: tree.lastProcessed, timeMilliseconds: 0)
        tree.apply(Transaction(header: header, change: .setData(path: "/1", data: [9], version: 7)), effects: &effects)
        nodes[Self.index(id)].handle(.stored(.reloaded(tree, [])), at: moment)
    }

    /// A server hears nothing, or is not heard, or both: then it hangs, as far as the others can tell.
    mutating func silence(_ id: ServerID, hears: Bool = false, isHeard: Bool = false) {
        if !hears { deaf.insert(id) }
        if !isHeard { mute.insert(id) }
    }

    /// Everything arrives that has waited.
    mutating func endSilence() {
        (deaf, mute) = ([], [])
        for (action, id) in exchange(&delayed, with: []) { perform(action, of: id) }
        settle()
    }

    /// Time passes, and no server runs.
    mutating func freeze(milliseconds: Int64) { now = now.advanced(byMilliseconds: milliseconds) }

    mutating func holdBackgroundJobs() { waitingBackgroundJobs = [] }

    /// - Returns: how many had waited.
    mutating func resumeBackgroundJobs() -> Int {
        let backgroundJobs = waitingBackgroundJobs.take() ?? []
        for (order, index) in backgroundJobs { store(order, at: index) }
        settle()
        return backgroundJobs.count
    }

    /// Who leads in the newest epoch.
    var leader: ServerID? {
        nodes.filter { $0.servingRole == .leader }.max { $0.currentEpoch < $1.currentEpoch }?.options.myID
    }

    mutating func files(_ id: ServerID, beginning: String) throws -> [String] {
        try disks[Self.index(id)].store.disk.list("/data/version-2").filter { $0.hasPrefix(beginning) }
    }

    /// The disk of a server does nothing more.
    mutating func stopDisk(_ id: ServerID) { waitingOrders[id] = waitingOrders[id] ?? [] }

    /// It does the oldest thing that it has been ordered.
    mutating func stepDisk(_ id: ServerID) {
        guard let waiting = waitingOrders.removeValue(forKey: id) else { return }
        if let first = waiting.first { store(first, at: Self.index(id)) }
        waitingOrders[id] = Array(waiting.dropFirst())
        settle()
    }

    /// It does everything that it has been ordered, and goes on.
    mutating func resumeDisk(_ id: ServerID) {
        for order in waitingOrders.removeValue(forKey: id) ?? [] { store(order, at: Self.index(id)) }
        settle()
    }

    /// The server dies with what its disk has not done, and starts again.
    /// - Parameter voters: its new list.
    /// - Parameter change: what happens to its disk in between.
    mutating func crash(
        _ id: ServerID, voters: [ServerID]? = nil, _ change: (inout SimulatedDisk) throws -> Void = { _ in }
    ) throws {
        let (index, wasCut) = (Self.index(id), cut.contains(id))
        cut(id)
        if !wasCut { cut.remove(id) }
        waitingOrders[id] = nil
        slowReports.removeAll { $0.index == index }
        let old = nodes[index]
        disks[index].store.closeFiles()
        try change(&disks[index].store.disk)
        var storage = StorageOptions()
        storage.seed = UInt64(now.milliseconds + id.rawValue)
        let list = try voters.map {
            try EnsembleConfiguration(
                members: $0.map {
                    EnsembleMember(
                        id: $0, addresses: [.init(host: "s\($0)", quorumPort: 1, electionPort: 2)], role: .participant)
                })
        }
        (nodes[index], disks[index]) = try Self.start(
            on: disks[index].store.disk, storage, old.options, old.inspector.options, list ?? old.configuration,
            .participant, moment, old.member.storage.rules)
        nodes[index].handle(.start, at: moment)
        settle()
    }

    /// Lets time pass, stopping wherever somebody wants to be woken.
    mutating func advance(milliseconds: Int64) {
        let end = now.advanced(byMilliseconds: milliseconds)
        // A debug build copies much of a machine to read its deadline, so each deadline is read once in a round.
        var deadlines = nodes.indices.map { nodes[$0].nextDeadline }
        while true {
            let next = (deadlines + slowReports.map(\.due)).min() ?? .distantFuture
            now = max(now, min(next, end))
            while let place = slowReports.firstIndex(where: { $0.due <= now }) {
                let (_, index, report) = slowReports.remove(at: place)
                if let report { nodes[index].handle(.stored(report), at: moment) }
                deadlines[index] = nodes[index].nextDeadline
            }
            for index in nodes.indices where deadlines[index] <= now {
                let waited = processorWaits[Self.id(index), default: 0]
                nodes[index].sampleProcessorWait(now: now) { waited }
                nodes[index].handle(.tick, at: moment)
            }
            settle()
            if now >= end { return }
            deadlines = nodes.indices.map { nodes[$0].nextDeadline }
            // What is due again at once would never let time pass.
            if next <= now, deadlines.contains(where: { $0 <= now }) { now = now.advanced(byMilliseconds: 1) }
        }
    }

    func role(_ id: ServerID) -> ServingRole { nodes[Self.index(id)].servingRole }

    /// Where followers serve observers, if they are to.
    static let observerPort = 7

    /// From whom an observer learns.
    func master(of observer: ServerID) -> ServerID? {
        links.values.first { $0.port != .election && $0.ends.first == observer }?.ends.last
    }

    private static func index(_ id: ServerID) -> Int { Int(id.rawValue) - 1 }

    private static func id(_ index: Int) -> ServerID { ServerID(rawValue: Int64(index + 1)) }

    private mutating func settle() {
        while true {
            var isQuiet = true
            for index in nodes.indices {
                nodes[index].handle(.turn, at: moment)
                var output = ReplicaOutput()
                nodes[index].takeOutput(into: &output, endsTurn: true)
                if output.isEmpty { continue }
                isQuiet = false
                for action in output.actions { perform(action, of: Self.id(index)) }
                for case .close(let id, let reason) in output.clients { closed[id] = reason }
                for id in output.flushable {
                    nodes[index].flush(id) { bytes, _ in received[id, default: FrameDecoder()].append(bytes.span) }
                }
                for request in output.storage { store(request, at: index) }
            }
            if isQuiet { return }
        }
    }

    // MARK: Network and disks

    private mutating func perform(_ action: ReplicaAction, of id: ServerID) {
        switch action {
        case .link(let action): perform(action, of: id)
        case .restart: preconditionFailure("server \(id) is not embedded, and has asked for a restart")
        case .roleChanged(let role): if roles[Self.index(id)].last != role { roles[Self.index(id)].append(role) }
        case .log(let event): notes[id, default: []].append(event.message)
        case .advise(let remedy, let event):
            notes[id, default: []].append(event.message)
            remedies[id, default: []].append(remedy)
        case .adopt, .announced: break
        }
    }

    private mutating func perform(_ action: LinkAction, of id: ServerID) {
        if let (server, count) = hangsAtPacket, server == id, case .send(let link, _) = action,
            links[link]?.port == .quorum
        {
            hangsAtPacket = count > 1 ? (server, count - 1) : nil
            if count == 1 { silence(id) }
        }
        if case .dial(let port, let other, _) = action, isSwallowed(id, other, port) { return }
        if let other = receiver(of: action, from: id), mute.contains(id) || deaf.contains(other) {
            return delayed.append((action, id))
        }
        let index = Self.index(id)
        switch action {
        case .dial(let port, let other, _):
            let link = open(id, other, port)
            if let link { nodes[Self.index(other)].handle(.accepted(link, port), at: moment) }
            nodes[index].handle(
                link.map { .dialled(port, other, $0) } ?? .dialFailed(port, other, reason: "refused"), at: moment)
        case .send(let link, let bytes), .sendLater(let link, let bytes), .stream(let link, let bytes):
            guard let port = links[link]?.port, let other = other(link, than: id),
                port != .election || !isElectionSilent
            else { return }
            // Only learners pause, so it is the leader who has sent this.
            if unread[link] != nil, isLearning(other) { return unread[link]! += bytes }
            nodes[Self.index(other)].received(bytes.span, on: link, port, at: moment)
            nodes[index].handle(.drained(link, port), at: moment)
        case .setReading(let link, false): unread[link] = []
        case .setReading(let link, true):
            guard let bytes = unread.removeValue(forKey: link), let port = links[link]?.port else { return }
            nodes[index].received(bytes.span, on: link, port, at: moment)
        case .close(let link, _):
            guard let value = links.removeValue(forKey: link) else { return }
            for end in value.ends { nodes[Self.index(end)].handle(.closed(link, value.port), at: moment) }
        }
    }

    private func receiver(of action: LinkAction, from id: ServerID) -> ServerID? {
        switch action {
        case .dial(_, let other, _): other
        case .send(let link, _), .sendLater(let link, _), .stream(let link, _), .close(let link, _):
            other(link, than: id)
        case .setReading: nil
        }
    }

    private mutating func store(_ order: StorageRequest, at index: Int) {
        let id = Self.id(index)
        if order.isBackground, waitingBackgroundJobs != nil { return waitingBackgroundJobs!.append((order, index)) }
        guard waitingOrders[id] == nil else { return waitingOrders[id]!.append(order) }
        do {
            let before = disks[index].store.disk.syncsInSeries
            let report = try disks[index].perform(order)
            var due = slowReports.last { $0.index == index }?.due ?? now
            for _ in before..<disks[index].store.disk.syncsInSeries where !order.isBackground {
                due = due.advanced(byMilliseconds: syncMilliseconds(id))
            }
            guard due <= now else { return slowReports.append((due, index, report)) }
            if let report { nodes[index].handle(.stored(report), at: moment) }
        } catch {
            Issue.record("the disk of server \(id): \(error)")
        }
    }

    private mutating func open(_ id: ServerID, _ other: ServerID, _ port: PeerPort) -> LinkID? {
        guard !cut.contains(id), !cut.contains(other), !isRefused(id, other, port) else { return nil }
        serial += 1
        let link = LinkID(rawValue: serial)
        links[link] = Link(ends: [id, other], port: port)
        return link
    }

    private func other(_ link: LinkID, than id: ServerID) -> ServerID? { links[link]?.ends.first { $0 != id } }

    // MARK: Clients

    /// Creates nodes with 1,000 bytes, one after another, without looking at the answers.
    mutating func create(_ names: ClosedRange<Int>, on connection: ConnectionID, at id: ServerID) {
        for name in names {
            send(.create("/\(name)", [UInt8](repeating: 7, count: 1_000)), xid: Int32(name), on: connection, at: id)
        }
    }

    mutating func send(_ request: ClientRequest, xid: Int32, on connection: ConnectionID, at id: ServerID) {
        send([request], from: xid, on: connection, at: id)
    }

    /// Several in one piece, with consecutive numbers.
    mutating func send(
        _ requests: [ClientRequest], from xid: Int32, on connection: ConnectionID, at id: ServerID
    ) {
        var writer = ByteWriter()
        for (number, request) in requests.enumerated() {
            writer.writeRequestFrame(xid: xid + Int32(number), request)
        }
        nodes[Self.index(id)].received(writer.bytes.span, on: connection, at: moment)
        settle()
    }

    /// The header of the next reply on a connection.
    mutating func reply(_ connection: ConnectionID) throws -> ReplyHeader? {
        guard let range = try received[connection]?.nextFrame(), let buffer = received[connection]?.buffer else {
            return nil
        }
        var reader = ByteReader(buffer, in: range)
        return try ReplyHeader(from: &reader)
    }

    /// Discards the replies that have arrived on a connection, and returns the watch events between them.
    mutating func events(_ connection: ConnectionID) throws -> [(event: WatcherEvent, zxid: Zxid)] {
        var events: [(event: WatcherEvent, zxid: Zxid)] = []
        while let range = try received[connection]?.nextFrame(), let buffer = received[connection]?.buffer {
            var reader = ByteReader(buffer, in: range)
            let header = try ReplyHeader(from: &reader)
            if header.xid == ReservedXid.notification { events.append((try WatcherEvent(from: &reader), header.zxid)) }
        }
        return events
    }

    /// Whether a server says so to a new client.
    mutating func confirmsPings(_ id: ServerID) throws -> Bool {
        let (connection, _) = try greet(id, .new())
        send(PingConfirmation.question, xid: ReservedXid.confirmation, on: connection, at: id)
        guard let range = try received[connection]?.nextFrame(), let buffer = received[connection]?.buffer else {
            return false
        }
        var reader = ByteReader(buffer, in: range)
        return PingConfirmation.isGiven(try ReplyHeader(from: &reader), reader)
    }

    /// Whether a server shows a node.
    func shows(_ name: Int, at id: ServerID) -> Bool { nodes[Self.index(id)].tree.find("/\(name)") != nil }

    /// Whether a server reads nothing from its leader.
    func isPaused(_ id: ServerID) -> Bool {
        unread.keys.contains { links[$0]?.ends.contains(id) == true } && isLearning(id)
    }

    func isLearning(_ id: ServerID) -> Bool { role(id) == .follower || role(id) == .observer }

    mutating func greet(_ id: ServerID, _ request: ConnectRequest) throws -> (ConnectionID, ConnectResponse?) {
        let index = Self.index(id)
        var connection = ConnectionID(rawValue: 0)
        // Each server counts for itself, and connections are told apart by their numbers here.
        repeat {
            if connection.rawValue > 0 { nodes[index].handle(.closed, on: connection, at: moment) }
            connection = nodes[index].connectionOpened(
                peer: "127.0.0.1:4000", peerAddress: "127.0.0.1", at: moment)
        } while received[connection] != nil
        received[connection] = FrameDecoder()
        var writer = ByteWriter()
        writer.writeConnectFrame(request)
        nodes[index].received(writer.bytes.span, on: connection, at: moment)
        settle()
        return (connection, try welcome(connection))
    }

    /// The answer to the request for a session, if it has come.
    mutating func welcome(_ connection: ConnectionID) throws -> ConnectResponse? {
        guard let range = try received[connection]?.nextFrame(), let buffer = received[connection]?.buffer else {
            return nil
        }
        var reader = ByteReader(buffer, in: range)
        return try ConnectResponse(from: &reader)
    }

    /// Servers that have found a leader, with heartbeats and leases as a configuration file without such keys has them.
    static func beating(
        _ count: Int = 3, observers: Int = 0, _ change: (inout EnsembleOptions) -> Void = { _ in }
    ) throws -> (ring: ReplicaRing, leader: ServerID, followers: [ServerID]) {
        var ring = try ReplicaRing(
            count + observers, apart: false, observers: observers,
            ensemble: change)
        ring.advance(milliseconds: 3_000)
        let leader = try #require(ring.leader)
        return (ring, leader, ring.nodes.map(\.options.myID).filter { ring.role($0) == .follower })
    }
}
