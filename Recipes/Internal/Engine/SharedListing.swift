import ConclaveClient
import ConclaveCore

/// The children of a node after a sync, for all tasks of a session that ask at the same time.
///
/// A lost connection, or a deadline that many share, leaves a crowd of attempts each of which looks for its own node.
struct SharedListing: Sendable {
    private struct Question: BatchedCall {
        typealias Answer = SharedListing
        static var width: Int { 1 }
        static var awaitsLastAnswer: Bool { false }
        let key: NodeName
        var share: Int { 0 }
    }

    /// In any order; none if there is no parent.
    let names: [String]
    private let byID: [NodeName: [String]]

    /// A listing that is asked for after this call has begun.
    static func below(_ path: String, with client: ZooKeeperClient) async throws(ZooKeeperError) -> SharedListing {
        let listing = try await CallBatcher.run(Question(key: NodeName(path)), with: client) { tickets in
            let result: Result<SharedListing, ZooKeeperError>
            do throws(ZooKeeperError) {
                result = .success(try await SharedListing(path, client))
            } catch {
                result = .failure(error)
            }
            for ticket in tickets { ticket.answer(result) }
        }
        guard let listing else { throw ZooKeeperError(.cancelled, path: path) }
        return listing
    }

    private init(_ path: String, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        var pipeline = Pipeline(client)
        let (sync, listing) = (pipeline.sync(path), pipeline.names(below: path))
        await pipeline.send()
        try await sync.value()
        names = try await listing.valueIfPresent()?.names ?? []
        byID = Dictionary(grouping: names) { NodeName(HandOver.id(of: $0) ?? "") }
    }

    /// The nodes that an attempt has made.
    func names(of attempt: AttemptID) -> [String] { byID[NodeName(attempt.text)] ?? [] }
}
