import ConclaveCore
import ConclaveSession
import Synchronization

extension ZooKeeperClient {
    /// Returns the ACL that a node gets if this client creates it with `acl`.
    package func resolved(_ acl: [ACL]) -> [ACL] { driver.acl(acl) }

    /// Returns an ACL for a new node that admits no more clients than `listed`, which a server has returned.
    ///
    /// The servers hide password hashes from a client that may not administer the node. Such an entry is completed from
    /// `own` if that names the same user, goes to this client if it is that user, and is otherwise left out. If nothing
    /// remains, only this client gets access.
    package func copy(of listed: [ACL], resolvingWith own: [ACL]) -> [ACL] {
        let logins = driver.state.withLock { $0.machine.credentials }.filter { $0.scheme == "digest" }
        let copy = listed.compactMap { entry -> ACL? in
            guard entry.identity.scheme == "digest", entry.identity.id.hasSuffix(":x") else { return entry }
            let user = entry.identity.id.utf8.dropLast()
            let known = resolved(own).first { $0.identity.scheme == "digest" && $0.identity.id.utf8.starts(with: user) }
            let identity = known?.identity ?? (logins.contains { $0.secret.starts(with: user) } ? .creator : nil)
            return identity.map { ACL(entry.permissions, for: $0) }
        }
        return copy.isEmpty ? .creatorOnly : copy
    }
}
