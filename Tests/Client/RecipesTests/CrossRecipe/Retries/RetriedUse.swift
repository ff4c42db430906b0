import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing

@testable import Recipes

/// One row of ``RetryTableTests``: a whole use of a recipe, which runs once with an interruption and then once more.
struct RetriedUse: Sendable, CustomTestStringConvertible {
    typealias Step = @Sendable (Trial) async throws -> Void

    struct Trial: Sendable {
        var client: ZooKeeperClient
        /// Another session, which suffers no fault.
        let peer: ZooKeeperClient
        let path: String
        /// Is `nil` during the first use.
        var endOfFirstUse: (@Sendable () async throws -> Void)?
        private let notes = Shared<[Int64]>([])

        init(client: ZooKeeperClient, peer: ZooKeeperClient, path: String) {
            (self.client, self.peer, self.path) = (client, peer, path)
        }

        var isRepetition: Bool { endOfFirstUse != nil }
        /// Tells the data of the two uses apart.
        var name: String { isRepetition ? "second" : "first" }
        /// What both uses have noted.
        var noted: [Int64] { notes.value }

        func note(_ number: Int64 = 0) { notes.change { $0.append(number) } }

        /// Waits until the first use's cleanup has finished or its session has expired.
        func settle() async throws { try await endOfFirstUse?() }

        /// Checks in the repetition that a guarantee holds when the first use can do no more harm.
        func check(sourceLocation: SourceLocation = #_sourceLocation, _ holds: () async throws -> Bool) async throws {
            guard isRepetition else { return }
            try await settle()
            let isKept = try await holds()
            #expect(isKept, "\(path)", sourceLocation: sourceLocation)
        }

        /// Checks that the node at `path` belongs to this use, and that nothing replaces it.
        func checkStays(_ path: String) async throws {
            guard isRepetition else { return }
            let before = try await peer.exists(path)
            try await check {
                try await peer.exists(path)?.czxid == before?.czxid && before?.ephemeralOwner == client.sessionID
            }
        }
    }

    /// The name of the recipe's type, and perhaps of a variant.
    let testDescription: String
    let prepare: Step
    let run: Step
    /// Parts of the paths of nodes that the recipe keeps on purpose.
    private let kept: [String]

    init(_ name: String, keeps kept: [String] = [], given prepare: @escaping Step = { _ in }, _ run: @escaping Step) {
        (testDescription, self.kept, self.prepare, self.run) = (name, kept, prepare, run)
    }

    func mayRemain(_ node: String) -> Bool { kept.contains { node.contains($0) } }

    static let all = locks + barriers + members + values + work + readers
}
