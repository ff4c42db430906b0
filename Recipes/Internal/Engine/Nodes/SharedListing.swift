import ConclaveClient
import ConclaveCore

/// A listing of a node's children after a sync, shared by all tasks of a session that request it at the same time.
///
/// After a lost connection or a common timeout, many attempts look for their nodes at once. They need only one listing.
struct SharedListing: Sendable {
    private struct Question: BatchedCall {
        typealias Answer = SharedListing
        static var width: Int { 1 }
        static var awaitsLastAnswer: Bool { false }
        let key: NodeName
        var share: Int { 0 }
    }

    /// The children's names in any order. The array is empty if the parent does not exist.
    let names: [String]
    private let byID: [NodeName: [String]]

    /// Returns a listing that was requested after this call began, so it reflects the caller's earlier requests.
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
        byID = Dictionary(grouping: names) { NodeName(AttemptID.text(in: $0) ?? "") }
    }

    /// Returns the names of the children that contain the attempt's id.
    func names(of attempt: AttemptID) -> [String] { byID[NodeName(attempt.text)] ?? [] }
}
