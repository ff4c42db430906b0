import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// Producers, takers and consumers of queues.
extension SessionWorkload {
    func queue(_ place: Scenario.Place) async {
        let queue = queue(at: place)
        let isTry = isTry()
        let dice = program.chance { $0.below(100) }
        // In a run of scopes, the consumers run as separate tasks, so the actors only produce.
        if dice < 50 || scenario.situation == .scoped {
            await program.withHelperAtEnd({ await makeRoom(place, queue) }) { await put(place, queue, isTry: isTry) }
        } else if dice < 75 {
            let count = program.chance { 1 + $0.index(below: place.limit) }
            let items = await program.withHelperAtEnd({ await relieve(place, queue) }) {
                await withRandomInterruption { timeout in
                    isTry
                        ? try await queue.tryTake().map { [$0] } ?? []
                        : try await queue.take(upTo: count, timeout: timeout)
                }
            }
            if let items, !items.isEmpty { program.journal.takes.append(.init(path: place.path, payloads: items)) }
        } else if dice < 78, place.hasDeadLetters {
            _ = await judged { try await queue.retryDeadLetters(limit: 2) }
        } else {
            await consume(place, queue, isTry: isTry)
        }
    }

    func queue(at place: Scenario.Place) -> DistributedQueue<[UInt8]> {
        let limit = program.planted == .ignoresRoom ? nil : place.capacity
        let deliveries = place.hasDeadLetters ? 2 : nil
        let make = { DistributedQueue<[UInt8]>(sessions, at: place.path, limit: limit, deliveries: deliveries) }
        // Some runs near the end of the sequence numbers use a new object each time, which must discover the end by
        // itself.
        let isKept = scenario.situation != nil && (scenario.situation != .aged || place.limit > 2)
        return isKept ? objects.object(at: place.path, make) : make()
    }

    /// Puts an item with a unique payload.
    private func put(_ place: Scenario.Place, _ queue: DistributedQueue<[UInt8]>, isTry: Bool) async {
        var writer = ByteWriter()
        writer.writeInt64(Int64(truncatingIfNeeded: program.runtime.random()))
        let payload = writer.bytes
        let number = program.journal.puts.count
        program.journal.puts.append(.init(path: place.path, payload: payload))
        let isPut = await withRandomInterruption { timeout -> Bool in
            if isTry { return try await queue.tryPut(payload) }
            try await queue.put(payload, timeout: timeout)
            return true
        }
        program.journal.puts[number].isPut = isPut == true
    }

    private func consume(_ place: Scenario.Place, _ queue: DistributedQueue<[UInt8]>, isTry: Bool) async {
        let delivery = await program.withHelperAtEnd({ await relieve(place, queue) }) {
            await withRandomInterruption { timeout in
                isTry ? try await queue.tryReceive() : try await queue.receive(timeout: timeout)
            }
        }
        guard let delivery, let delivery else { return }
        let item = place.path + "/" + delivery.name
        await keep(delivery.hold, place, resources: [item]) { _ in
            switch program.chance({ $0.below(10) }) {
            case 0..<7:
                // The work is done, but the consumer may stall before it reports that.
                if program.chance({ $0.chance(perMille: 300) }) {
                    await program.pause(program.chance { $0.magnitude(1...2_000) })
                }
                program.journal.takes.append(.init(path: place.path, payloads: [delivery.item], isByConsumer: true))
                guard await judged({ try await delivery.finish() }) != nil else { return }
                // Once `finish()` has returned, the item is gone as if it had been taken.
                program.journal.takes.append(.init(path: place.path, payloads: [delivery.item]))
            case 7: _ = await judged { try await delivery.giveBack() }
            case 8: await pause(delivery, at: place)
            // Drop the delivery, as a program would that forgets about it.
            default: break
            }
        }
    }

    /// Fails or postpones a delivery, as this release or 0.4.0 does. Sometimes an operator ends the pause.
    func pause(_ delivery: QueueDelivery<[UInt8]>, at place: Scenario.Place) async {
        // A long pause can outlast its session, so that another client has to end it.
        let milliseconds = program.chance { $0.magnitude(1...300) }
        let (pause, dice) = (Duration.milliseconds(milliseconds), program.chance { $0.below(10) })
        switch dice {
        case 0..<4:
            _ = await judged {
                try await delivery.fail(pausing: RetryPauses(first: pause, longest: pause), because: "by chance")
            }
        case 4..<8: _ = await judged { try await delivery.giveBack(after: pause) }
        default:
            // If a fault keeps the record from being stored, the item is given back without a pause.
            let folder = QueueNodes(items: place.path).earlierPauses
            _ = try? await client.create(folder, [], mode: .container)
            _ = try? await client.create("\(folder)/\(delivery.name)-ms", Array("\(milliseconds)".utf8))
            _ = await judged { try await delivery.giveBack() }
        }
        // The operator's call may fail at any step, and must leave the item in one place then too.
        if dice % 4 == 0 { _ = try? await QueueOperator(client, at: place.path).endPause(of: delivery.name) }
    }

    /// At the end of the run, puts items for the clients that are waiting for one.
    private func relieve(_ place: Scenario.Place, _ queue: DistributedQueue<[UInt8]>) async {
        await endDistantPauses(place, queue)
        guard await !isAnybodyWaiting(in: QueueNodes(items: place.path).putters, place) else { return }
        for _ in 0..<place.limit { await put(place, queue, isTry: true) }
    }

    /// At the end of the run, takes an item to make room for the producers that are waiting.
    private func makeRoom(_ place: Scenario.Place, _ queue: DistributedQueue<[UInt8]>) async {
        await endDistantPauses(place, queue)
        guard place.capacity != nil, await !isAnybodyWaiting(in: QueueNodes(items: place.path).takers, place),
            let item = try? await queue.tryTake()
        else { return }
        program.journal.takes.append(.init(path: place.path, payloads: [item]))
    }

    /// Retries the items that a jump of a wall clock has paused for longer than any consumer has asked, as an operator
    /// would. They could otherwise fill a bounded queue for days.
    private func endDistantPauses(_ place: Scenario.Place, _ queue: DistributedQueue<[UInt8]>) async {
        // The helper is started again after a failure.
        guard place.capacity != nil, let entries = try? await queue.list() else { return }
        for entry in entries where entry.retryMilliseconds ?? 0 > program.process.wallTime.milliseconds + 1_000 {
            _ = try? await QueueOperator(client, at: place.path).endPause(of: entry.name)
        }
    }

    /// Whether a client is waiting in this line of a bounded queue. Non-blocking calls overtake waiting clients. If
    /// both producers and takers wait, they must serve each other, or `relieve` and `makeRoom` would feed each other
    /// for ever.
    private func isAnybodyWaiting(in line: String, _ place: Scenario.Place) async -> Bool {
        guard place.capacity != nil, let names = try? await client.children(of: line).names else { return false }
        return !names.isEmpty
    }
}
