import ConclaveCore
import Testing

@testable import Recipes

@Suite("A session's local view of a lock's contenders")
struct LocalLineTests {
    /// A line beside the queue as it really is.
    private struct Model {
        struct Contender {
            let name: ContenderName
            /// `nil` for that of another session.
            let waiter: LocalLine.WaiterID?
            var isGivenUp = false
        }

        var line = LocalLine()
        var store: [Contender] = []
        /// Own contenders that have not left, whatever has become of their nodes.
        var waiters: [(waiter: LocalLine.WaiterID, name: ContenderName, holds: Bool)] = []
        var (sequence, lastID, connection): (Int32, LocalLine.WaiterID, UInt32) = (0, 0, 0)
        var shortcuts = 0

        func exists(_ waiter: LocalLine.WaiterID) -> Bool { store.contains { $0.waiter == waiter } }

        mutating func create(isOwn: Bool, isShared: Bool) {
            lastID += 1
            let id = AttemptID(high: 1, low: lastID)
            guard let name = ContenderName(SampleNames.name(sequence, isShared ? "__READ__" : "lock-", id: id)) else {
                return
            }
            sequence += 1
            store.append(Contender(name: name, waiter: isOwn ? lastID : nil))
            guard isOwn else { return }
            line.entered(lastID, as: .init(isShared: isShared, hasSharedName: isShared))
            line.named(lastID, name, on: connection)
            waiters.append((lastID, name, false))
        }

        mutating func step(_ random: inout some RandomNumberGenerator) {
            let choice = Int.random(in: 0..<100, using: &random)
            let own = waiters.indices.randomElement(using: &random)
            switch choice {
            case ..<25: create(isOwn: choice < 19, isShared: Int.random(in: 0..<3, using: &random) == 0)
            case ..<35:
                // It travels behind the deletes.
                store.removeAll(where: \.isGivenUp)
                line.listed(store.map(\.name), areAll: true, on: connection)
            case ..<50: if let place = store.firstIndex(where: { $0.waiter == nil }) { store.remove(at: place) }
            case ..<85:
                guard let place = choice < 80 ? waiters.firstIndex(where: \.holds) : own else { return }
                let gone = waiters.remove(at: place)
                let wasThere = exists(gone.waiter)
                if let node = store.firstIndex(where: { $0.waiter == gone.waiter }) {
                    if gone.holds { store[node].isGivenUp = true } else { store.remove(at: node) }
                }
                _ = line.left(gone.waiter, gone.holds ? .sent : wasThere ? .deleted : .unknown, isWatched: wasThere)
            case ..<88:
                // The deletes may have been lost with the connection: they are in everybody's way again.
                store = store.map { $0.isGivenUp ? Contender(name: $0.name, waiter: nil) : $0 }
                connection += 1
                line.connected(by: connection)
            case ..<90: (store, sequence) = ([], 0)
            case ..<93: if let own { store.removeAll { $0.waiter == waiters[own].waiter } }
            default: store.removeAll(where: \.isGivenUp)
            }
        }

        /// Grants what the line allows, and returns who is in the way of one of those.
        mutating func grant() -> String? {
            for place in waiters.indices where !waiters[place].holds && exists(waiters[place].waiter) {
                let (waiter, name, _) = waiters[place]
                guard line.turn(of: waiter, isWatched: exists) == .free else { continue }
                let before = store.prefix { $0.waiter != waiter }
                if let other = before.first(where: { !$0.isGivenUp && !(name.isShared && $0.name.isShared) }) {
                    return "\(name.text) holds behind \(other.name.text)"
                }
                if before.contains(where: \.isGivenUp) { shortcuts += 1 }
                waiters[place].holds = true
                _ = line.granted(waiter, asFirstOn: name.isShared ? nil : connection)
            }
            return nil
        }
    }

    @Test("A session never grants a lock behind a conflicting node, under random deletions and lost connections")
    func safety() {
        var shortcuts = 0
        for seed in UInt64(1)...400 {
            var (model, random) = (Model(), SeededRandom(seed: seed))
            for step in 0..<120 {
                model.step(&random)
                if let finding = model.grant() { return _ = Issue.record("seed \(seed), step \(step): \(finding)") }
            }
            shortcuts += model.shortcuts
        }
        #expect(shortcuts > 200)
    }

    @Test("The first contender owes a release receipt unless the next node is known to belong to its own session")
    func receipts() {
        var model = Model()
        for isOwn in [true, true, false, true] { model.create(isOwn: isOwn, isShared: false) }
        #expect(!model.line.owesReceipt(1))
        _ = model.line.granted(1, asFirstOn: 0)
        #expect(!model.line.owesReceipt(1))
        #expect(model.line.left(1, .sent, isWatched: true) == 2)
        _ = model.line.left(1, .deleted, isWatched: false)
        #expect(model.line.owesReceipt(2))
        model.line.connected(by: 1)
        #expect(!model.line.owesReceipt(2))
    }

    @Test("A holder gives a receipt only after its predecessor's delete has succeeded", arguments: [true, false])
    func unansweredDelete(succeeds: Bool) {
        var model = Model()
        for _ in 1...2 { model.create(isOwn: true, isShared: false) }
        _ = model.line.granted(1, asFirstOn: 0)
        _ = model.line.left(1, .sent, isWatched: true)
        #expect(model.line.turn(of: 2) { _ in true } == .free && !model.line.owesReceipt(2))
        _ = model.line.left(1, succeeds ? .deleted : .unknown, isWatched: false)
        #expect(model.line.owesReceipt(2) == succeeds)
    }
}
