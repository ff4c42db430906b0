import ConclaveClient
import ConclaveCore

/// The first in an election makes sure that its term is above all terms that began out of turn.
extension QueueContender {
    /// If the own node is older than the last of those terms, replaces it by a new one at the same place, and dates that. If
    /// it is younger, so are all behind it, and the date is not needed any more.
    func renew(_ own: Node) async throws(ZooKeeperError) -> Progress {
        guard let successor = ContenderName(HandOver.successor(of: own.name, attempt: id.next)) else {
            return .first(own)
        }
        do throws(ZooKeeperError) {
            return try await renew(own, as: successor)
        } catch {
            if !error.isSessionOver {
                abandon(own)
                attempt.remove(node(successor.text))
            }
            throw error
        }
    }

    private func renew(_ own: Node, as successor: ContenderName) async throws(ZooKeeperError) -> Progress {
        let (old, new, dated) = (node(own.name.text), node(successor.text), node(HandOver.recordName))
        var current = own
        // After a lost answer or a closed window the other node may stand there, or none.
        var isCertain = true
        while true {
            do throws(ZooKeeperError) {
                if !isCertain {
                    if let stat = try await client.exists(new) {
                        current = Node(name: successor, czxid: stat.czxid, isReplacement: true)
                    } else if try await client.exists(old) == nil {
                        return .lost
                    }
                }
                if current.name == own.name, let date = try await client.exists(dated) {
                    if own.czxid < date.mzxid {
                        let results = try await client.transaction([
                            .delete(old), .create(new, identity, mode: .ephemeral, acl: attempt.acl),
                            .setData(dated, []), .setData(new, identity),
                        ])
                        guard case .dataSet(let stat)? = results.last else {
                            throw ZooKeeperError(.protocolViolation, path: new)
                        }
                        current = Node(name: successor, czxid: stat.czxid, isReplacement: true)
                    } else if own.czxid > date.mzxid {
                        attempt.client.cleaner.repair("remove the record of a hand-over", at: attempt.path) {
                            client throws(ZooKeeperError) in
                            do throws(ZooKeeperError) {
                                try await client.delete(dated, version: date.version)
                            } catch let error where error.code == .noNode || error.code == .badVersion {
                                // Somebody has cleared it, or a later term has dated it anew.
                            }
                        }
                    }
                }
                if try await attempt.isWindowOpen() { return .first(current) }
                isCertain = false
            } catch {
                if error.code == .noNode {
                    // Without the date there is nothing to be above.
                    guard error.path == dated else { return .lost }
                    continue
                }
                isCertain = false
                try await attempt.recover(from: error)
            }
        }
    }
}
