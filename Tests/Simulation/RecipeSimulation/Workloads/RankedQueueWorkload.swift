import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// An item of a priority queue or a delay queue has been taken.
struct RankedTake: Sendable {
    let path: String
    let payload: [UInt8]
    /// The newest state that the client had seen when it began to take.
    let from: Zxid
    /// The latest time that the taker's wall clock had shown up to the moment at which it got the item.
    let wallMilliseconds: Int64
}

/// Producers and takers of priority queues and delay queues. The last eight bytes of an item are its priority or its
/// due time.
struct RankedQueueWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private var program: Program { play.program }

    static func rank(of payload: [UInt8]) -> Int64 { payload.suffix(8).reduce(0) { $0 << 8 | Int64($1) } }

    func run() async {
        guard program.chance({ $0.chance(perMille: 550) }) else {
            let pauses = program.chance { $0.chance(perMille: 300) }
            return await program.withHelperAtEnd({ await put(rank: 0) }) { pauses ? await pause() : await take() }
        }
        let now = program.process.wallTime.milliseconds
        await put(rank: program.chance { place.family == .delayQueue ? now + $0.below(600) : $0.between(-3...3) })
    }

    private func put(rank: Int64) async {
        var writer = ByteWriter()
        writer.writeInt64(Int64(truncatingIfNeeded: program.runtime.random()))
        writer.writeInt64(rank)
        let payload = writer.bytes
        let number = program.journal.puts.count
        program.journal.puts.append(.init(path: place.path, payload: payload))
        let isPut: Void? = await play.withRandomInterruption { timeout in
            if place.family == .delayQueue {
                try await DelayQueue(play.sessions, at: place.path).put(
                    payload, dueMilliseconds: rank, timeout: timeout)
            } else {
                try await PriorityQueue(play.sessions, at: place.path)
                    .put(payload, priority: Int32(rank), timeout: timeout)
            }
        }
        program.journal.puts[number].isPut = isPut != nil
    }

    /// Claims an item and pauses it, so that takes also meet items that have returned to the line.
    private func pause() async {
        let delivery = await play.withRandomInterruption { _ -> QueueDelivery<[UInt8]>? in
            place.family == .delayQueue
                ? try await DelayQueue(play.sessions, at: place.path, deliveries: nil).tryReceive()
                : try await PriorityQueue(play.sessions, at: place.path, deliveries: nil).tryReceive()
        }
        if let delivery, let delivery { await play.pause(delivery, at: place) }
    }

    private func take() async {
        let from = program.newestAnswer
        let isTry = play.isTry()
        guard let payload = await play.withRandomInterruption({ try await take(isTry: isTry, $0) }), let payload else {
            return
        }
        program.journal.takes.append(.init(path: place.path, payloads: [payload]))
        program.journal.rankedTakes.append(
            .init(path: place.path, payload: payload, from: from, wallMilliseconds: program.latestWallMilliseconds))
    }

    /// Takes with an object that earlier takes have used, to check that what they read ahead does not mislead this
    /// take.
    private func take(isTry: Bool, _ timeout: Duration?) async throws -> [UInt8]? {
        let (sessions, path, objects) = (play.sessions, place.path, play.objects)
        if program.planted == .ignoresRank {
            return try await DistributedQueue<[UInt8]>(sessions, at: path).take(timeout: timeout)
        }
        if place.family == .delayQueue {
            let queue = objects.borrow(at: path) { DelayQueue<[UInt8]>(sessions, at: path) }
            defer { objects.giveBack(queue, at: path) }
            return isTry ? try await queue.tryTake() : try await queue.take(timeout: timeout)
        }
        let queue = objects.borrow(at: path) { PriorityQueue<[UInt8]>(sessions, at: path) }
        defer { objects.giveBack(queue, at: path) }
        return isTry ? try await queue.tryTake() : try await queue.take(timeout: timeout)
    }
}
