import ConclaveCore
import Testing

@testable import Recipes

@Suite("What the contenders of one session know together")
struct LocalLineTests {
    /// A line beside the queue as it really is.
    private struct Model {
        struct Contender {
            let name: ContenderName
            /// `nil` for that of another session.
            let seat: LocalLine.Seat?
            var isGivenUp = false
        }

        var line = LocalLine()
        var store: [Contender] = []
        /// Own contenders that have not left, whatever has become of their nodes.
        var seats: [(seat: LocalLine.Seat, name: ContenderName, holds: Bool)] = []
        var (sequence, lastSeat, connection): (Int32, LocalLine.Seat, UInt32) = (0, 0, 0)
        var shortcuts = 0

        func exists(_ seat: LocalLine.Seat) -> Bool { store.contains { $0.seat == seat } }

        mutating func create(isOwn: Bool, isShared: Bool) {
            lastSeat += 1
            let id = AttemptID(high: 1, low: lastSeat)
            guard let name = ContenderName(SampleNames.name(sequence, isShared ? "__READ__" : "lock-", id: id)) else {
                return
            }
            sequence += 1
            store.append(Contender(name: name, seat: isOwn ? lastSeat : nil))
            guard isOwn else { return }
            line.entered(lastSeat, as: .init(isShared: isShared, looksShared: isShared))
            line.named(lastSeat, name, on: connection)
            seats.append((lastSeat, name, false))
        }

        mutating func step(_ random: inout some RandomNumberGenerator) {
            let choice = Int.random(in: 0..<100, using: &random)
            let own = seats.indices.randomElement(using: &random)
            switch choice {
            case ..<25: create(isOwn: choice < 19, isShared: Int.random(in: 0..<3, using: &random) == 0)
            case ..<35:
                // It travels behind the deletes.
                store.removeAll(where: \.isGivenUp)
                line.listed(store.map(\.name), areAll: true, on: connection)
            case ..<50: if let place = store.firstIndex(where: { $0.seat == nil }) { store.remove(at: place) }
            case ..<85:
                guard let place = choice < 80 ? seats.firstIndex(where: \.holds) : own else { return }
                let gone = seats.remove(at: place)
                let wasThere = exists(gone.seat)
                if let node = store.firstIndex(where: { $0.seat == gone.seat }) {
                    if gone.holds { store[node].isGivenUp = true } else { store.remove(at: node) }
                }
                _ = line.left(gone.seat, gone.holds ? .sent : wasThere ? .deleted : .unknown, isWatched: wasThere)
            case ..<88:
                // The deletes may have been lost with the connection: they are in everybody's way again.
                store = store.map { $0.isGivenUp ? Contender(name: $0.name, seat: nil) : $0 }
                connection += 1
                line.connected(by: connection)
            case ..<90: (store, sequence) = ([], 0)
            case ..<93: if let own { store.removeAll { $0.seat == seats[own].seat } }
            default: store.removeAll(where: \.isGivenUp)
            }
        }

        /// Grants what the line allows, and returns who is in the way of one of those.
        mutating func grant() -> String? {
            for place in seats.indices where !seats[place].holds && exists(seats[place].seat) {
                let (seat, name, _) = seats[place]
                guard line.turn(of: seat, isWatched: exists) == .free else { continue }
                let before = store.prefix { $0.seat != seat }
                if let other = before.first(where: { !$0.isGivenUp && !(name.isShared && $0.name.isShared) }) {
                    return "\(name.text) holds behind \(other.name.text)"
                }
                if before.contains(where: \.isGivenUp) { shortcuts += 1 }
                seats[place].holds = true
                _ = line.granted(seat, asFirstOn: name.isShared ? nil : connection)
            }
            return nil
        }
    }

    @Test("Nobody is free behind a node that excludes it, whatever is removed, made anew or lost with a connection")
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

    @Test("A receipt is owed by the first, unless the next node is known to be the session's own")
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
