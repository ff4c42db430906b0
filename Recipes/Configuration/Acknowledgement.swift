import ConclaveClient
public import ConclaveCore

extension SharedConfiguration {
    /// A subscriber's report that it has applied or refused a revision.
    ///
    /// It is stored as one line in the subscriber's node: `<version> <zxid in hexadecimal> applied`, or `… refused
    /// <reason>`.
    public struct Acknowledgement: Hashable, Sendable {
        /// The subscriber's name.
        public let subscriber: String
        /// The version of the acknowledged revision.
        public let version: Int32
        /// The transaction that wrote the revision.
        public let zxid: Zxid
        /// Why the subscriber refused the revision; `nil` if it applied the revision.
        public let refusal: String?
    }
}

/// Keeps a subscriber's latest acknowledgement in its ephemeral node.
struct Acknowledger<Value: Sendable> {
    private let shared: SharedConfiguration<Value>
    private let node: String
    private var answer: [UInt8]?
    /// The session whose node holds the answer.
    private var session: SessionID?

    init(_ subscriber: String, of shared: SharedConfiguration<Value>) throws(ZooKeeperError) {
        guard NodeName(subscriber).isPossible else {
            let message = "a subscriber's name must not contain a slash"
            throw ZooKeeperError(.badArguments, path: shared.path, message: message)
        }
        (self.shared, node) = (shared, NodePath.text(of: subscriber, below: shared.appliedPath))
    }

    /// Sets the answer that ``store()`` writes.
    mutating func note(version: Int32, zxid: Zxid, refusal: String?) {
        let verdict = refusal.map { "refused " + $0.asRefusal } ?? "applied"
        let new = Array("\(version) \(String(UInt64(bitPattern: zxid.rawValue), radix: 16)) \(verdict)".utf8)
        if new != answer { (answer, session) = (new, nil) }
    }

    /// Writes the answer, unless the current session has already done so.
    mutating func store() async throws(ZooKeeperError) {
        guard let answer, session != shared.client.sessionID else { return }
        session = try await Attempt.run(shared.sessions, at: node, acl: shared.acl, afterLoss: .restarts) {
            attempt throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                try await attempt.claim(answer, makesAncestors: false) { .laterWins($0) }
            } catch {
                // A deleted value needs no answer, and must not return with this subscriber's ACL.
                guard error.code == .noNode else { throw error }
            }
            return attempt.client.sessionID
        }
    }

    /// Removes the node in the background.
    mutating func withdraw() { if answer.take() != nil { shared.client.removeIfOwned(node) } }
}

extension String {
    /// The text as one line that fits the limit of a stored reason.
    var asRefusal: String {
        String(String(map { $0.isNewline ? " " : $0 }).prefix(bytes: RecipeLimits.refusalReason.value))
    }
}
