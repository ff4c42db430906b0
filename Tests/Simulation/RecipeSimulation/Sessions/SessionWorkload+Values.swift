import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// The workloads that change what other clients follow: counters, values, sets of values, trees, commands and
/// registrations.
extension SessionWorkload {
    /// Adds to a counter. Each addition has its own amount, by which it is recognised in the counter's history.
    func count(_ place: Scenario.Place) async {
        let number = program.journal.additions.count
        let amount = Int64(truncatingIfNeeded: program.runtime.random() >> 24) | 1
        let beside = program.journal.additions.filter { !$0.isOver }.map(\.amount)
        program.journal.additions.append(.init(path: place.path, amount: amount, beside: beside))
        let counter = SharedCounter(sessions, at: place.path)
        let change = await StateWorkload(play: self, place: place).acknowledging(writing: {
            CounterBlock.encode($0.after)
        }) {
            await withRandomInterruption { try await counter.add(amount, timeout: $0) }
        }
        program.journal.additions[number].change = change
        program.journal.additions[number].isOver = true
    }

    /// Publishes a unique value.
    func publish(_ place: Scenario.Place) async {
        let number = program.journal.publications.count
        let last = program.journal.sightings.last { $0.path == place.path }?.revision.version ?? 0
        let expected: SharedConfiguration<[UInt8]>.Expectation = program.chance { random in
            switch random.below(10) {
            case 0: .nothing
            case 1..<5: .version(last)
            default: .anything
            }
        }
        let value = unique()
        program.journal.publications.append(.init(path: place.path, value: value, expected: expected))
        let configuration = SharedConfiguration<[UInt8]>(
            sessions, at: place.path, options: .init(historyLimit: place.historyLimit))
        let revision = await withRandomInterruption { _ in try await configuration.publish(value, expecting: expected) }
        program.journal.publications[number].zxid = revision?.zxid
    }

    func switchValues(_ place: Scenario.Place) async {
        let set = ConfigurationSet(sessions, at: place.path, keeping: 3)
        guard program.chance({ $0.chance(perMille: 600) }) else {
            guard let snapshot = await judged({ try await set.current() }), let snapshot else { return }
            program.journal.snapshots.append(.init(path: place.path, snapshot: snapshot))
            return
        }
        var number = 0
        let new = await judged {
            try await set.update { draft in
                // This closure runs again whenever another client was faster. Each run is recorded as a separate
                // attempt.
                let before = draft.values
                if program.chance({ $0.chance(perMille: 200) }) { draft.remove("k\(program.chance { $0.below(4) })") }
                try draft.set("k\(program.chance { $0.below(4) })", to: unique())
                number = program.journal.switches.count
                program.journal.switches.append(.init(path: place.path, before: before, after: draft.values))
            }
        }
        guard let new else { return }
        program.journal.switches[number].published = new.zxid
        program.journal.snapshots.append(.init(path: place.path, snapshot: new))
    }

    func growTree(_ place: Scenario.Place) async {
        var path = place.path
        for _ in 0..<program.chance({ $0.below(3) }) {
            path += "/n\(program.chance { $0.index(below: place.meeting) })"
        }
        let dice = program.chance { $0.below(10) }
        let value = Array(path.utf8) + [UInt8(truncatingIfNeeded: program.runtime.random())]
        _ = await judged {
            switch dice {
            case 0..<5 where path == place.path: try await client.ensurePath(path)
            case 0..<5:
                let isBrief = program.chance { $0.chance(perMille: 300) }
                try await client.create(path, value, mode: isBrief ? .ephemeral : .persistent)
            case 5..<8: try await client.setData(at: path, to: value)
            default: try await client.delete(path)
            }
        }
    }

    /// Occasionally publishes a command. There are few commands, because every client carries out each of them.
    func order(_ place: Scenario.Place) async {
        let rate: Int64 = scenario.situation == .aged ? 500 : 50
        guard program.journal.orders.count < 15, program.chance({ $0.chance(perMille: rate) }) else { return }
        let number = program.journal.orders.count
        let data = unique()
        program.journal.orders.append(.init(path: place.path, data: data))
        let channel = CommandChannel(sessions, at: place.path)
        program.journal.orders[number].number = await withRandomInterruption {
            try await channel.publish(data, timeout: $0)
        }
    }

    /// Occasionally removes a registration, as an operator might.
    func meddle(_ place: Scenario.Place) async {
        guard program.chance({ $0.chance(perMille: 50) }) else { return }
        _ = try? await client.delete(place.path + "/s\(program.chance { $0.index(below: place.limit) })")
    }

    /// Occasionally removes the node of the elected member, as an operator might.
    func depose(_ place: Scenario.Place) async {
        guard program.chance({ $0.chance(perMille: 100) }) else { return }
        let assigner = PartitionNodes(at: place.path).assigner
        let candidates = (try? await client.children(of: assigner).names.compactMap(ContenderName.init)) ?? []
        if let first = candidates.min() { _ = try? await client.delete(NodePath.text(of: first.text, below: assigner)) }
    }

    func unique() -> [UInt8] {
        var writer = ByteWriter()
        writer.writeInt64(Int64(truncatingIfNeeded: program.runtime.random()))
        return writer.bytes
    }
}
