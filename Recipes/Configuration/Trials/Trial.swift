import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// The publisher's side of a trial: it chooses a replica, gives it the candidate, and waits for its answers.
final class Trial: Sendable {
    private struct Replica {
        let name: String
        let node: String
        let answer: TrialAnswer
    }

    private let candidate: [UInt8]
    private let path: String
    private let duration: Duration
    private let client: ZooKeeperClient
    private let mayHaveNode = Atomic(false)

    init(of candidate: [UInt8], at path: String, for duration: Duration, _ client: ZooKeeperClient) {
        (self.candidate, self.path, self.duration, self.client) = (candidate, path, duration, client)
    }

    private var node: String { ConfigurationChild.trial.path(below: path) }

    /// Returns why the replica has failed the trial, or `nil` if it has passed.
    func run(
        replacing stored: NodeData, on name: String?, _ attempt: Attempt, onStart: (String) -> Void
    ) async throws(ZooKeeperError) -> String? {
        let replica: Replica
        do throws(ZooKeeperError) {
            replica = try await choose(name, attempt)
        } catch let error where error.code == .noAuth {
            let message =
                "the replicas' nodes cannot be read; the argument acl: of their LiveConfiguration must admit this client"
            throw ZooKeeperError(.noAuth, path: error.path, message: message)
        }
        let zxid = try await begin(on: replica, replacing: stored)
        var deadline = client.runtime.now.advanced(by: client.sessionTimeout)
        var end: Instant?
        while true {
            let answer = try await attempt.watchData(of: [replica.node])[0].flatMap { TrialAnswer($0.bytes) }
            guard try await attempt.watchExists(path)?.mzxid == zxid else {
                let message = "another client has changed or deleted the value during the trial"
                throw ZooKeeperError(.badVersion, path: path, message: message)
            }
            guard try await attempt.watchExists(node)?.czxid == zxid else { return "its node \(node) was deleted" }
            let subject = "the replica \(replica.name)"
            guard let answer else { return "\(subject) has stopped, or lost its session" }
            guard answer.token == replica.answer.token else { return "\(subject) has restarted" }
            let state = answer.trial == zxid ? answer.state : .ready
            if state == .refused { return "\(subject) says: \(answer.reason.visible())" }
            if state != .ready, end == nil {
                end = client.runtime.now.advanced(by: duration)
                deadline = client.runtime.now.advanced(by: duration).advanced(by: client.sessionTimeout)
                onStart(replica.name)
            }
            // An early answer counts only when the time is over by this client's clock too, because others may forge it.
            if state == .passed, let end {
                guard client.runtime.now < end else { return nil }
                _ = try await attempt.wait(upTo: end.duration(since: client.runtime.now))
            } else if try await attempt.wait(upTo: deadline.duration(since: client.runtime.now)) == nil {
                return end != nil
                    ? "\(subject) has not answered at the end"
                    : "\(subject) has not taken the candidate; it may have crashed, or may not read \(node)"
            }
        }
    }

    /// Deletes the trial's node in the background, which returns the replica to the stored value.
    func end() { if mayHaveNode.load(ordering: .relaxed) { client.removeIfOwned(node) } }

    /// Waits until no replica can still be using an earlier candidate, and chooses one.
    ///
    /// No replica can begin an earlier trial once that trial's node is gone, and no other trial can begin without
    /// changing the value's version.
    private func choose(_ name: String?, _ attempt: Attempt) async throws(ZooKeeperError) -> Replica {
        guard try await client.exists(node) == nil else {
            let message = "another trial of this value is running, or its publisher's session has not yet expired"
            throw ZooKeeperError(.nodeExists, path: node, message: message)
        }
        let folder = ConfigurationChild.replicas.path(below: path)
        let deadline = client.runtime.now.advanced(by: client.sessionTimeout)
        while true {
            let names = try await client.childrenIfPresent(of: folder)
            let nodes = names.map { NodePath.text(of: $0, below: folder) }
            let replicas = zip(names.indices, try await client.dataOfMany(nodes)).compactMap { index, data in
                data.flatMap { TrialAnswer($0.bytes) }.map {
                    Replica(name: names[index], node: nodes[index], answer: $0)
                }
            }
            guard let busy = replicas.first(where: \.answer.mayUseCandidate) else {
                var random = RuntimeRandom(client.runtime)
                let eligible = replicas.filter { name.map($0.name.isSameNode) ?? true }
                guard let chosen = eligible.randomElement(using: &random) else { throw missing(name, among: replicas) }
                return chosen
            }
            guard try await attempt.watchData(of: [busy.node])[0]?.bytes == busy.answer.bytes else { continue }
            guard try await attempt.wait(upTo: deadline.duration(since: client.runtime.now)) != nil else {
                let message = "the replica \(busy.name) has not yet left the previous trial"
                throw ZooKeeperError(.nodeExists, path: busy.node, message: message)
            }
        }
    }

    private func missing(_ name: String?, among replicas: [Replica]) -> ZooKeeperError {
        let others =
            replicas.prefix(10).map(\.name).joined(separator: ", ") + (replicas.count > 10 ? " and others" : "")
        let message =
            replicas.isEmpty
            ? "no replica can take part in a trial; a service needs a LiveConfiguration with a name"
            : "the replica \(name ?? "") cannot take part in a trial, but these can: \(others)"
        return ZooKeeperError(.noNode, path: path, message: message)
    }

    /// Creates the trial's node together with a write of the unchanged value, and returns the zxid of both.
    private func begin(on replica: Replica, replacing stored: NodeData) async throws(ZooKeeperError) -> Zxid {
        // The value's readers may read the candidate, and nobody may change it.
        let acl = client.copy(of: try await client.acl(of: path).acl).map {
            ACL($0.permissions.intersection(.read), for: $0.identity)
        }
        let order = TrialOrder(
            token: replica.answer.token, milliseconds: duration.wholeMilliseconds, candidate: candidate)
        do throws(ZooKeeperError) {
            let results = try await client.transaction(
                WriteOperation.replacing(path, by: stored.bytes, atVersion: stored.stat.version) + [
                    // A client that may not delete the node could not end its trial.
                    .create(node, [], mode: .ephemeral, acl: acl), .delete(node),
                    .create(node, order.bytes, mode: .ephemeral, acl: acl),
                ])
            mayHaveNode.store(true, ordering: .relaxed)
            guard case .dataSet(let stat)? = results.first else { throw ZooKeeperError(.protocolViolation, path: path) }
            return stat.mzxid
        } catch {
            if error.isOutcomeUnknown { mayHaveNode.store(true, ordering: .relaxed) }
            guard error.code == .badArguments else { throw error }
            let message = "the value is too large for a trial, which sends it in one request with the stored value: "
            throw ZooKeeperError(error.code, path: path, message: message + error.message)
        }
    }
}
