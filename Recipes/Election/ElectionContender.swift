import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// A candidate in an election. It queues like the contender of a lock, and adds the candidate's side of a
/// ``HandOver``: it takes the leader's place when the leader offers it, and it keeps terms increasing afterwards.
final class ElectionContender: LockContender {
    /// The leader's offer to this candidate, if the last listing showed one.
    private var offer: (leader: ContenderName, name: String)?
    /// Whether the last listing showed the node that records the latest hand-over.
    private var hasHandOverRecord = false
    /// Whether a takeover was sent without a reply, so that a node with the next id may exist.
    private var mayHaveTakenOver = false
    /// Whether the servers rejected a takeover for a permanent reason. The candidate then waits for its normal turn.
    private var isTakeoverRefused = false
    /// The name of the node that a term renewal in progress may have created.
    private var renewal: ContenderName?

    override var mark: String {
        (identity.isEmpty ? CandidateLabel.text(for: client.runtime.processIdentity) : "") + super.mark
    }

    /// Returns the name of a node that replaces `name` in the queue: it has the same sequence number and the next id.
    private func successor(of name: ContenderName) -> String {
        "_c_\(id.next.text)-\(mark)\(ContenderName.digits(of: name.sequence))"
    }

    override func listed(_ names: [String], special: [String], for own: ContenderName) {
        (hasHandOverRecord, offer) = (special.contains(HandOver.recordName), nil)
        guard !isTakeoverRefused, special.contains(where: HandOver.isOffer),
            let leader = names.lazy.compactMap(ContenderName.init).min(),
            let name = HandOver.offerName(from: leader.text, to: own.text), names.contains(name)
        else { return }
        offer = (leader, name)
    }

    override func wait(_ own: inout Node, behind predecessor: ContenderName?) async throws(ZooKeeperError) -> Bool {
        if let offer, predecessor != nil {
            own = try await takeOver(from: offer.leader, offer: offer.name, own) ?? own
            return false
        }
        let isFirst = try await super.wait(&own, behind: predecessor)
        // A predecessor gives a receipt only if its term is lower than this candidate's, so no renewal is needed.
        if isFirst { hasHandOverRecord = false }
        return isFirst
    }

    /// Looks for the node of a takeover whose reply was lost. That node has the next id.
    override func findReplacement(of own: inout Node) async throws(ZooKeeperError) -> Bool {
        let new = mayHaveTakenOver ? try await find(id.next) : nil
        mayHaveTakenOver = false
        if let new { (own, id) = (Node(name: new.name, czxid: new.czxid, isReplacement: true), id.next) }
        return new != nil
    }

    override func prepareGrant(_ own: inout Node) async throws(ZooKeeperError) -> Outcome {
        let outcome = try await super.prepareGrant(&own)
        guard outcome == .first, hasHandOverRecord else { return outcome }
        guard let successor = ContenderName(successor(of: own.name)) else { return .first }
        renewal = successor
        let renewed = try await renewTerm(own, as: successor)
        (own, renewal) = (renewed ?? own, nil)
        // Another client may have deleted the node during the renewal's reads.
        return renewed == nil || hasSeenDeletion(of: own) ? .lost : .first
    }

    /// Deletes the candidate's node in the background, and any node that may have replaced it.
    override func abandon(_ own: Node) {
        super.abandon(own)
        if mayHaveTakenOver { attempt.removeNodes(of: id.next, below: attempt.path) }
        if let renewal { attempt.remove(node(renewal.text)) }
    }

    /// Accepts the leader's offer. One transaction deletes the offer, the leader's node and this candidate's node, and
    /// creates a node with the next id and the leader's sequence number.
    ///
    /// - Returns: the new node, or `nil` if the servers rejected the transaction.
    private func takeOver(from leader: ContenderName, offer: String, _ own: Node) async throws(ZooKeeperError) -> Node?
    {
        let new = node(successor(of: leader))
        mayHaveTakenOver = true
        do throws(ZooKeeperError) {
            let replaced = [offer, leader.text, own.name.text]
            let stat = try await TermChange(attempt: attempt, identity: identity, replaced: replaced, new: new).commit()
            (mayHaveTakenOver, id) = (false, id.next)
            return try accept(new, stat).map { Node(name: $0.name, czxid: $0.czxid, isReplacement: true) }
        } catch {
            if error.isOutcomeUnknown || error.isSessionOver || error.code.isWorthReconnecting { throw error }
            mayHaveTakenOver = false
            // `noNode` and `nodeExists` only mean that this offer is out of date, so a later offer may succeed.
            isTakeoverRefused = error.code != .noNode && error.code != .nodeExists
            if isTakeoverRefused { client.report(error, of: .election, at: attempt.path, "a hand-over is declined") }
            return nil
        }
    }

    /// Makes this candidate's term higher than every token that a hand-over has put before it.
    ///
    /// A node that is older than the hand-over is replaced by a new node with the same sequence number.
    ///
    /// - Returns: the node with which to lead, or `nil` if another client has deleted the candidate's node.
    private func renewTerm(_ own: Node, as successor: ContenderName) async throws(ZooKeeperError) -> Node? {
        let (old, new) = (node(own.name.text), node(successor.text))
        var current = own
        // After a lost reply or a lapsed hold window, the old node, the new node or neither may exist.
        var isCertain = true
        while true {
            do throws(ZooKeeperError) {
                if !isCertain {
                    if let stat = try await client.exists(new) {
                        current = Node(name: successor, czxid: stat.czxid, isReplacement: true)
                    } else if try await client.exists(old) == nil {
                        return nil
                    }
                }
                if current.name == own.name, let stat = try await replaceIfOvertaken(own, by: new) {
                    current = Node(name: successor, czxid: stat.czxid, isReplacement: true)
                }
                if try await attempt.isWindowOpen() { return current }
                isCertain = false
            } catch {
                if error.code == .noNode { return nil }
                isCertain = false
                try await attempt.recover(from: error)
            }
        }
    }

    /// Replaces the candidate's node if it is older than the latest hand-over, and returns the new
    /// node's `Stat`. If the node is newer, so are all nodes behind it, and the hand-over record is deleted.
    private func replaceIfOvertaken(_ own: Node, by new: String) async throws(ZooKeeperError) -> Stat? {
        guard let record = try await client.exists(node(HandOver.recordName)) else { return nil }
        if own.czxid < record.mzxid {
            return try await TermChange(attempt: attempt, identity: identity, replaced: [own.name.text], new: new)
                .commit()
        }
        if own.czxid > record.mzxid {
            HandOver.removeRecord(of: attempt.path, version: record.version, with: client)
        }
        return nil
    }
}
