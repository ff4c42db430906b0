import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing

@testable import Recipes

extension RetriedUse {
    private static let moment = Duration.milliseconds(50)

    private static func holding(_ name: String, _ kind: AnyRecipe.Kind) -> RetriedUse {
        RetriedUse("\(name), \(kind)") { t in
            let grant = try await AnyRecipe(kind, t.client, at: t.path).acquire()
            let rival = AnyRecipe(kind == .read ? .write : kind, t.peer, at: t.path)
            try await t.check { try await rival.contenders().map(\.token) == [grant.token] }
            try await t.check { try await rival.tryAcquire() == nil }
            await grant.release()
        }
    }

    static let locks: [RetriedUse] = [
        holding("DistributedLock", .fair), holding("DistributedLock", .firstCome), holding("DistributedLock", .delayed),
        holding("ReadWriteLock", .read), holding("ReadWriteLock", .upgradable), holding("MultiLock", .multiLock),
        holding("DistributedSemaphore", .semaphore), holding("MasterElection", .election),
        RetriedUse("Singleton") { t in
            try await Singleton(t.client, at: t.path).run { term in try await t.checkStays(term.path) }
        },
        RetriedUse("WorkerSlots") { t in
            let slot = try await WorkerSlots(t.client, at: t.path, count: 1).acquire()
            try await t.check {
                try await WorkerSlots(t.peer, at: t.path, count: 1).holders().map(\.token) == [slot.token]
            }
            await slot.release()
        },
        RetriedUse("Once") { t in
            let wasDone = try await Once(t.peer, at: t.path).isDone()
            try await Once(t.client, at: t.path).run { _ in
                #expect(!wasDone)
                t.note()
            }
            try await t.check { try await Once(t.peer, at: t.path).isDone() && !t.noted.isEmpty }
        },
    ]

    /// A lone member gives up at a barrier for two. Only the node of another session may complete its round.
    private static func lone(_ name: String, _ pass: @escaping Step) -> RetriedUse {
        RetriedUse("\(name), alone") { t in
            t.note(t.client.sessionID.rawValue)
            do {
                try await pass(t)
                #expect(Set(t.noted).count == 2, "\(t.path)")
            } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
                // This is the usual end.
            }
        }
    }

    /// The peer and the caller meet once. If the peer has counted the first use, that use has not been told otherwise.
    private static func meeting(
        _ name: String, _ pass: @escaping @Sendable (ZooKeeperClient, String) async throws -> Void
    ) -> RetriedUse {
        let other = Shared<[String: Task<Void, any Error>]>([:])
        return RetriedUse("\(name), with a peer") { t in
            let task = startTask { try await pass(t.peer, t.path) }
            other.change { $0[t.path] = task }
            try await until { try await t.peer.childrenIfPresent(of: t.path).count == 1 }
        } _: { t in
            let passing = startTask { try await pass(t.client, t.path) }
            if t.isRepetition {
                // The peer must get through, whichever use it counts. This use may then wait for another round.
                try await other.change { $0.removeValue(forKey: t.path) }?.value
                try await t.settle()
                if t.noted.isEmpty { passing.cancel() } else { try await passing.value }
                await t.peer.cleaner.waitUntilIdle()
            }
            let result = await withTaskCancellationHandler {
                await passing.result
            } onCancel: {
                passing.cancel()
            }
            if case .failure(let error as ZooKeeperError) = result, !error.isOutcomeUnknown, !error.isSessionOver {
                t.note()
            }
        }
    }

    static let barriers: [RetriedUse] = [
        RetriedUse("Gate") { t in
            let gate = Gate(t.client, at: t.path)
            do {
                try await gate.close(whileSessionLasts: true)
            } catch let error as ZooKeeperError where error.code == .nodeExists {
                try await gate.pass()
                try await gate.close(whileSessionLasts: true)
            }
            try await t.checkStays(t.path)
            try await gate.open()
        },
        lone("CountBarrier") { try await CountBarrier($0.client, at: $0.path, count: 2).pass(timeout: moment) },
        lone("DoubleBarrier") {
            try await DoubleBarrier($0.client, at: $0.path, count: 2).together(timeout: moment) {}
        },
        meeting("CountBarrier") { try await CountBarrier($0, at: $1, count: 2).pass() },
        meeting("DoubleBarrier") { try await DoubleBarrier($0, at: $1, count: 2).together {} },
        RetriedUse("CountDownLatch") { t in
            try await CountDownLatch(t.client, at: t.path, count: 2).countDown(as: "a")
            try await t.check { try await CountDownLatch(t.peer, at: t.path, count: 2).remaining() == 1 }
        },
    ]

    static let members: [RetriedUse] = [
        RetriedUse("Group") { t in
            try await Group(t.client, at: t.path).withMembership(as: "a") { member in
                try await member.beat()
                try await t.checkStays(member.path)
            }
        },
        RetriedUse("Services") { t in
            try await Services<String>(t.client, at: t.path).withRegistration(
                .init(service: "a", id: "b", address: t.name)
            ) {
                try await t.checkStays($0.path)
            }
        },
        RetriedUse("ProgressBoard") { t in
            try await ProgressBoard(t.client, at: t.path).withWorker("a") { try await t.checkStays($0.membership.path) }
            try await t.check { try await ProgressBoard(t.peer, at: t.path).summary().count(.finished) == 1 }
        },
    ]

    private static func drawing(_ form: SequentialIDs.Form) -> RetriedUse {
        RetriedUse("SequentialIDs, \(form)") { t in
            let ids = SequentialIDs(t.client, at: t.path, form: form)
            for _ in 0..<2 {
                let (highest, id) = (t.noted.max() ?? -1, try await ids.next())
                #expect(id > highest, "\(t.path)")
                t.note(id)
            }
            try await t.check { t.noted.count == Set(t.noted).count }
            // The next session removes the nodes of a client that has crashed.
            try await t.check { try await SequentialIDs(t.peer, at: t.path, form: form).next() > t.noted.max() ?? 0 }
            await t.peer.cleaner.waitUntilIdle()
        }
    }

    /// Each use adds one, and an interrupted one may or may not count.
    private static func adding(
        _ name: String, _ add: @escaping @Sendable (ZooKeeperClient, String, Int) async throws -> Int
    ) -> RetriedUse {
        RetriedUse(name) { t in
            _ = try await add(t.client, t.path, 1)
            t.note()
            try await t.check { (t.noted.count...2).contains(try await add(t.peer, t.path, 0)) }
        }
    }

    static let values: [RetriedUse] = [
        drawing(.sequentialNodes()), drawing(.blocks(of: 1)),
        adding("SharedCounter") { Int(try await SharedCounter($0, at: $1).add(Int64($2)).after) },
        adding("SharedValue") { client, path, step in
            try await SharedValue<Int>(client, at: path).update { ($0 ?? 0) + step }.value

        },
        adding("LiveConfiguration") { client, path, step in
            try await LiveConfiguration(client, at: path, default: 0).update { $0 += step }.value
        },
        RetriedUse("SharedConfiguration", keeps: ["/applied/"]) { t in
            let shared = SharedConfiguration<String>(t.client, at: t.path, options: .init(historyLimit: 2))
            let revision = try await shared.publish(t.name)
            try await shared.acknowledge(revision, as: "a")
            try await t.checkStays(t.path + "/applied/a")
            try await t.check {
                try await shared.history().contains { $0.version == revision.version && $0.value == t.name }
            }
        },
        RetriedUse("ConfigurationSet") { t in
            try await ConfigurationSet(t.client, at: t.path).update {
                for key in ["a", "b"] { try $0.set(key, to: t.name) }
            }
            let bytes = Array(t.name.utf8)
            try await t.check {
                try await ConfigurationSet(t.peer, at: t.path).current()?.values == ["a": bytes, "b": bytes]
            }
        },
    ]

    /// Each use puts an item and finishes one. No put counts twice, and no item stays claimed.
    private static func queueing(
        _ name: String, put: @escaping Step, count: @escaping @Sendable (Trial) async throws -> Int,
        receive: @escaping @Sendable (Trial) async throws -> QueueDelivery<String>
    ) -> RetriedUse {
        RetriedUse(name, keeps: ["/marks/"]) { t in
            try await put(t)
            let delivery = try await receive(t)
            var items = [delivery.item]
            try await delivery.finish()
            try await t.check {
                while try await count(t) > 0 {
                    let next = try await receive(t)
                    items.append(next.item)
                    try await next.finish()
                }
                return items == ["second"] || items.sorted() == ["first", "second"]
            }
        }
    }

    private struct Party: AgreementParticipant {
        func prepare(_ change: ProposedChange<String>) {}
        func commit(_ change: ProposedChange<String>) {}
        func abort(_ change: ProposedChange<String>) {}
    }

    static let work: [RetriedUse] = [
        queueing(
            "DistributedQueue", put: { try await DistributedQueue<String>($0.client, at: $0.path).put($0.name) },
            count: { try await DistributedQueue<String>($0.peer, at: $0.path).count() },
            receive: { try await DistributedQueue<String>($0.client, at: $0.path).receive() }),
        queueing(
            "PriorityQueue", put: { try await PriorityQueue<String>($0.client, at: $0.path).put($0.name, priority: 1) },
            count: { try await PriorityQueue<String>($0.peer, at: $0.path).count() },
            receive: { try await PriorityQueue<String>($0.client, at: $0.path).receive() }),
        queueing(
            "DelayQueue", put: { try await DelayQueue<String>($0.client, at: $0.path).put($0.name, after: .zero) },
            count: { try await DelayQueue<String>($0.peer, at: $0.path).count() },
            receive: { try await DelayQueue<String>($0.client, at: $0.path).receive() }),
        RetriedUse("CommandChannel", keeps: ["/commands/"]) { t in
            let (channel, end) = (CommandChannel(t.client, at: t.path), OneShot<Void>())
            let own = try await channel.publish(t.name)
            try await channel.run(as: "a", startingAt: .oldest, until: { try await end.wait() }) { command in
                #expect(command.isRepeated || !t.noted.contains(Int64(command.number)))
                t.note(Int64(command.number))
                if command.number == own { end.fire(()) }
                return CommandOutcome()
            }
            try await t.check { try await channel.status(of: own)?.isComplete == true }
            try await t.check { try await channel.statuses().count <= 2 }
        },
        RetriedUse("Partitioner") { t in
            let (partitioner, end) = (
                Partitioner(t.client, at: t.path, member: "a", shares: ["s"], settle: .zero), OneShot<Void>()
            )
            try await partitioner.run(until: { try await end.wait() }) { _ in
                try await t.check { try await partitioner.holders(of: "s").count == 1 }
                end.fire(())
            }
        },
        RetriedUse("Schedule") { t in
            let end = OneShot<Void>()
            try await Schedule(t.client, at: t.path, try Timetable(every: moment)).run(until: { try await end.wait() })
            { run in
                #expect(run.attempt > 1 || !t.noted.contains(run.dueMilliseconds))
                t.note(run.dueMilliseconds)
                end.fire(())
            }
        },
        RetriedUse("Agreement") { t in
            let (agreement, end) = (Agreement<String>(t.client, at: t.path), OneShot<Void>())
            async let serving: Void = agreement.participate(as: "a", Party(), until: { try await end.wait() })
            t.note(try await agreement.propose("", id: "c", to: ["a"], timeout: .seconds(60)) == .committed ? 1 : 0)
            t.note(try await agreement.waitUntilCarriedOut("c") == .committed ? 1 : 0)
            end.fire(())
            try await serving
            try await t.check { try await agreement.unfinished().isEmpty && Set(t.noted).count == 1 }
        },
    ]

    /// Reads the one node that the peer has created, which passes for a contender, a member and a service's instance.
    private static func reading(_ name: String, _ count: @escaping @Sendable (Trial) async throws -> Int?) -> RetriedUse
    {
        RetriedUse(name, keeps: ["/n-"]) { t in
            try await t.peer.ensurePath(t.path)
            try await t.peer.create(
                t.path + "/n-", Array(#"{"name":"recipe","id":"n"}"#.utf8), mode: .ephemeralSequential)
        } _: { t in
            let found = try await count(t)
            try await t.check { found == 1 }
        }
    }

    static let readers: [RetriedUse] = [
        reading("Contenders") { try await Contenders($0.client, at: $0.path).list().count },
        reading("HeartbeatMonitor") {
            try await HeartbeatMonitor($0.client, at: $0.path).reports.first { _ in true }?.members.count
        },
        reading("NodeCache") {
            let cache = NodeCache($0.client, at: $0.path)
            try await cache.ready()
            return cache.node.map { Int($0.stat.numChildren) }
        },
        reading("ChildrenCache") {
            let cache = ChildrenCache($0.client, at: $0.path)
            try await cache.ready()
            return cache.count
        },
        reading("SubtreeCache") {
            let cache = SubtreeCache($0.client, at: $0.path)
            try await cache.ready()
            return cache.count - 1
        },
        reading("Services.Directory") {
            let directory = Services<String>.Directory($0.client, at: $0.path, limits: CacheLimits())
            try await directory.ready()
            return directory.instances.count
        },
        RetriedUse("Sequencer") { t in
            try await DistributedLock(t.peer, at: t.path).withLock { grant in
                let isValid = try await grant.sequencer.isValid(using: t.client)
                #expect(isValid)
            }
        },
    ]
}
