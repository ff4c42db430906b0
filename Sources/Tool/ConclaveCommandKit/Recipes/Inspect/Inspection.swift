import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Recipes

/// Everything that `conclave inspect` finds out about a path.
struct Inspection: Sendable {
    private(set) var kind = PathKind.missing
    /// The holders and waiters at the path, or the runners of a `conclave once` at that path.
    private(set) var queue: [Contender] = []
    private(set) var holdStarts = HoldStarts()
    /// Whether the lock's last holder did not release it, so that even the first in the queue waits.
    private(set) var isDelayed = false
    private(set) var schedule: Schedule.Status?
    /// The error that occurred while reading a schedule's nodes.
    private(set) var damage: ZooKeeperError?
    private(set) var isDone = false
    /// The processes of each participant of an agreement: first the active process, then its standbys.
    private(set) var participants: [(name: String, processes: [Contender])] = []
    /// The numbers of items, if the path is a queue.
    private(set) var items: QueueSummary?
    /// Whether the path has children but no holder of its own, so that it may be the parent of locks.
    private(set) var mayHaveNestedLocks = false

    init(_ path: String, _ client: ZooKeeperClient, limit: Int) async throws {
        guard let facts = try await Self.facts(path, client) else { return }
        try await read(facts, client, limit: limit)
        holdStarts = try await HoldStarts(of: isDelayed ? [] : queue, isSemaphore: kind.name == "semaphore", client)
        mayHaveNestedLocks =
            !facts.children.isEmpty && queue.isEmpty
            && (kind.text.hasSuffix(PathKind.free) || kind.name == RecipeKind.doubleBarrier.rawValue)
    }

    private mutating func read(_ facts: PathKind.Facts, _ client: ZooKeeperClient, limit: Int) async throws {
        let path = facts.path
        kind = PathKind.describing(facts)
        if try await readKazoo(facts, client, limit: limit) { return }
        if kind.name == RecipeKind.queue.rawValue {
            let summary = try await QueueSummary(path, children: facts.children, jobLimit: limit, client)
            items = summary
            kind = PathKind(name: kind.name, text: summary.text + PathKind.hint("queue list \(path)"))
            // The search for a lock's contenders would read every item.
            if facts.children.allSatisfy({ QueueMarks.beginsAsItem(ArraySlice($0.utf8)) }) { return }
        }
        queue = try await Contenders(client, at: path).list(limit: limit)
        // A member's random name may happen to end in ten digits, which makes it look like a lock contender.
        if ["group", "service", "barrier", "double-barrier"].contains(kind.name),
            queue.allSatisfy({ RecipeMarks.endsInRandomID(NodePath($0.path).name) })
        {
            queue = []
        }
        if queue.isEmpty, facts.children.contains(SemaphoreChild.leases.rawValue) {
            queue = try await DistributedSemaphore(client, at: path, limit: 1).contenders(limit: limit)
            // The child `leases` may be a lock that merely has this name.
            let names = queue.filter(\.isHolder).map { ArraySlice(NodeName(ofNodeAt: $0.path).text.utf8) }
            if names.contains(where: { SequentialName($0)?.has(ContenderMarks.lease) == false }) { queue = [] }
        }
        if queue.isEmpty { queue = try await DistributedLock(client, at: path, order: .firstCome).contenders() }
        if let node = queue.first?.path, kind.name != "semaphore" {
            let isElection =
                node.dropFirst(path.count).contains("-\(ContenderMarks.latch)")
                || facts.node.bytes == RecipeMarks.election
            kind = PathKind(name: isElection ? "election" : "lock", text: PathKind.free)
            isDelayed = ContenderMarks.hasLockDelay(among: facts.children.map { ArraySlice($0.utf8) })
        }
        if facts.children.contains(ScheduleChild.state.rawValue) { try await readSchedule(facts, client) }
        if kind.name == "agreement" { try await readParticipants(path, client, limit: limit) }
        guard queue.isEmpty, schedule == nil else { return }
        // Ignore errors, because children named `runners` or `done` may belong to an unrelated application.
        let once = Once(client, at: path)
        queue = (try? await once.runners.list(limit: limit)) ?? []
        isDone = (try? await once.isDone()) ?? false
    }

    private static func facts(_ path: String, _ client: ZooKeeperClient) async throws -> PathKind.Facts? {
        do {
            let node = try await client.data(at: path)
            let names = try await client.children(of: path).names.filter { $0 != RecipeMarks.pinName }
            // Ignore errors, because these nodes may not exist or may not be readable by this client.
            let sample = names.isEmpty ? nil : try? await client.data(at: NodePath.text(of: names[0], below: path))
            let queueState = path == "/" ? nil : try? await client.children(of: QueueNodes(items: path).state).names
            return PathKind.Facts(
                path: path, node: node, children: names, sample: sample,
                hasQueueState: queueState?.contains {
                    [.claims, .marks, .takers, .paused, .stamp].contains(QueueStateChild(rawValue: $0))
                } ?? false)
        } catch {
            guard error.code == .noNode else { throw error }
            return nil
        }
    }

    /// Reads kazoo's `LockingQueue` or `Semaphore`. Returns whether the path holds one of them.
    private mutating func readKazoo(_ facts: PathKind.Facts, _ client: ZooKeeperClient, limit: Int) async throws -> Bool
    {
        if facts.children.count == 2, LockingQueueChild.covers(facts.children) {
            let items = try await client.exists(LockingQueueChild.entries.path(below: facts.path))?.numChildren ?? 0
            let taken = try await client.exists(LockingQueueChild.taken.path(below: facts.path))?.numChildren ?? 0
            kind = PathKind(
                name: "queue", text: "kazoo's LockingQueue with \(PathKind.count(Int(items), "item")), \(taken) taken")
            return true
        }
        guard
            let all = try await KazooSemaphore.contenders(at: facts.path, leases: facts.children, client, limit: limit)
        else { return false }
        (kind, queue) = (PathKind(name: "semaphore", text: PathKind.free), all)
        return true
    }

    private mutating func readSchedule(_ facts: PathKind.Facts, _ client: ZooKeeperClient) async throws {
        do {
            schedule = try await Schedule.status(client, at: facts.path)
            if schedule != nil { kind = PathKind(name: "schedule", text: "a schedule") }
        } catch {
            guard error.code == .dataInconsistency || error.code == .noAuth else { throw error }
            // Report the error only if the path is known to be a schedule. Otherwise `state` is an unrelated node.
            let isKnown =
                kind.name == "schedule" || facts.sample.map { $0.bytes.contains(Array("\"timetable\"".utf8)) } == true
            guard isKnown else { return }
            (kind, damage) = (PathKind(name: "schedule", text: "a schedule that cannot be read"), error)
        }
    }

    private mutating func readParticipants(_ path: String, _ client: ZooKeeperClient, limit: Int) async throws {
        let agreement = Agreement<[UInt8]>(client, at: path)
        for name in try await agreement.participants().prefix(limit) {
            participants.append((name, try await agreement.processes(of: name)))
        }
    }
}
