import ConclaveCore
import ConclaveSession
import Synchronization

extension ZooKeeperClient {
    /// Returns the ACL that a node gets if this client creates it with `acl`.
    package func resolved(_ acl: [ACL]) -> [ACL] { driver.acl(acl) }

    /// Returns an ACL for a new node that admits no more clients than `listed`, which a server has returned.
    ///
    /// The servers hide password hashes from a client that may not administer the node, so such entries are left out.
    /// This client's own login stays if nothing else can have let it read the list, which proves its password.
    ///
    /// - Parameter isSecret: `false` for a node without secrets, to which this client must keep its access in any case.
    package func copy(of listed: [ACL], isSecret: Bool = true) -> [ACL] {
        let credentials = driver.state.withLock { $0.machine.credentials }
        let (hasCertificate, hasLogin) = (
            access.options.tls != nil, access.options.credentials.contains(where: \.isLogin)
        )
        func isHidden(_ entry: ACL) -> Bool { entry.identity.scheme == "digest" && entry.identity.id.hasSuffix(":x") }
        func matches(_ login: SessionCredential, _ entry: ACL) -> Bool {
            isHidden(entry) && login.scheme == "digest" && login.secret.starts(with: entry.identity.id.utf8.dropLast())
        }
        let readers = listed.filter { $0.permissions.contains(.read) }
        let impossible = ["digest", "world"] + (hasCertificate ? [] : ["x509"]) + (hasLogin ? [] : ["sasl"])
        let logins = credentials.filter { login in readers.contains { matches(login, $0) } }
        let isProven = logins.count == 1 && readers.allSatisfy { impossible.contains($0.identity.scheme) }
        let copy = listed.compactMap { entry -> ACL? in
            guard isProven || !isSecret, let login = logins.first(where: { matches($0, entry) }) else {
                return isHidden(entry) ? nil : entry
            }
            // The servers expand the creator to all identities of the connection, but with their own hash function.
            let isOnlyIdentity = credentials.count == 1 && !hasCertificate && !hasLogin
            let named = Identity(scheme: "digest", id: DigestIdentity.make(credential: login.secret))
            return ACL(entry.permissions, for: isOnlyIdentity ? .creator : named)
        }
        return !copy.isEmpty ? copy : isSecret ? [ACL([], for: .anyone)] : .creatorOnly
    }
}
