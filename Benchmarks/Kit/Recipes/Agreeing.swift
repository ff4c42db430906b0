import Recipes
import Synchronization

extension RecipeMeasurement {
    static let agreements: [RecipeMeasurement] = [
        agreement("agreement", coordinators: 1), lockedWrites("three-writes", coordinators: 1),
        agreement("agreement-16", coordinators: 16), lockedWrites("three-writes-16", coordinators: 16),
    ]

    /// Does nothing, so that only the recipe is measured.
    private struct Willing: AgreementParticipant {
        func prepare(_ change: ProposedChange<String>) {}
        func commit(_ change: ProposedChange<String>) {}
        func abort(_ change: ProposedChange<String>) {}
    }

    private static let parties = ["a", "b", "c"]

    private static func agreement(_ name: String, coordinators: Int) -> RecipeMeasurement {
        RecipeMeasurement(name: name, text: "three participants agree on changes, \(coordinators) at a time") {
            environment in
            try await environment.withClients(parties.count + coordinators) { clients in
                let sides = clients.map { Agreement<String>($0, at: environment.folder + "/agreement") }
                let serial = Atomic(0)
                let propose: @Sendable (Agreement<String>) async throws -> Void = { side in
                    let id = serial.add(1, ordering: .relaxed).newValue
                    let decision = try await side.propose("change", id: "\(id)", to: parties)
                    if case .aborted(let reason) = decision { throw LoadError(reason) }
                }
                return try await withThrowingTaskGroup(of: Void.self) { group in
                    defer { group.cancelAll() }
                    for (name, side) in zip(parties, sides) {
                        group.addTask { try await side.participate(as: name, Willing()) }
                    }
                    return try await environment.rate(
                        sides.dropFirst(parties.count).map { side in { try await propose(side) } })
                }
            }
        }
    }

    /// The usual alternative to an agreement: three writes under a lock. A client that dies between the writes leaves
    /// them half done.
    private static func lockedWrites(_ name: String, coordinators: Int) -> RecipeMeasurement {
        RecipeMeasurement(name: name, text: "a lock around three writes, at a concurrency of \(coordinators)") {
            environment in
            try await environment.withClients(coordinators) { clients in
                let paths = parties.map { environment.folder + "/" + $0 }
                for path in paths { try await clients[0].ensurePath(path) }
                return try await environment.rate(
                    clients.map { client in
                        let lock = DistributedLock(client, at: environment.folder + "/lock")
                        return {
                            try await lock.withLock { _ in
                                for path in paths { try await client.setData(at: path, to: Array("change".utf8)) }
                            }
                        }
                    })
            }
        }
    }
}
