import ConclaveCore
import ConclaveIdentity

/// Evaluates and validates ACLs, and authenticates the schemes that need only one packet (`digest` and `ip`).
///
/// Source: ClientProtocol.md, section 10.
package enum AccessControl {
    /// Returns whether `acl` grants `permission` to a connection with the given identities.
    ///
    /// An empty ACL allows everything, and the super user is always allowed. With `skipACL`, callers skip this check.
    package static func isAllowed(_ permission: Permissions, by acl: [ACL], identities: [Identity]) -> Bool {
        if acl.isEmpty { return true }
        for entry in acl where !entry.permissions.isDisjoint(with: permission) {
            if entry.identity == .anyone { return true }
            for identity in identities where identity.scheme == entry.identity.scheme {
                if Scheme(rawValue: identity.scheme).matches(identity.id, entry.identity.id) { return true }
            }
        }
        return identities.contains { $0.scheme == Scheme.superUser.rawValue }
    }

    /// Returns an ACL in its stored form: duplicates are removed, `auth` is replaced by the connection's identities,
    /// and `x509` subjects get their canonical spelling.
    ///
    /// - Parameter schemes: the schemes that are allowed in addition to `world` and `auth`.
    /// - Returns: `nil` if the ACL is empty or invalid, or uses `auth` on an unauthenticated connection.
    package static func normalise(
        _ acl: [ACL], identities: [Identity], schemes: [Scheme] = Scheme.standard
    ) -> [ACL]? {
        guard !acl.isEmpty else { return nil }
        // Take a fast path for the open ACL, which is by far the most common.
        if acl == .open { return acl }
        var unique: [ACL] = []
        var seen: Set<ACL> = []
        for entry in acl where seen.insert(entry).inserted { unique.append(entry) }
        var result: [ACL] = []
        for entry in unique {
            let scheme = Scheme(rawValue: entry.identity.scheme)
            if scheme == .auth {
                let own = identities.filter { Scheme(rawValue: $0.scheme).provesIdentity(among: schemes) }
                guard !own.isEmpty else { return nil }
                for identity in own { result.append(ACL(entry.permissions, for: identity)) }
            } else if scheme == .world {
                guard entry.identity == .anyone else { return nil }
                result.append(entry)
            } else if scheme == .x509 {
                guard schemes.contains(scheme), let name = DistinguishedName.canonical(entry.identity.id) else {
                    return nil
                }
                result.append(ACL(entry.permissions, for: Identity(scheme: scheme.rawValue, id: name)))
            } else {
                guard schemes.contains(scheme), scheme.isValid(entry.identity.id) else { return nil }
                result.append(entry)
            }
        }
        return result
    }

    /// Returns the ACL as a client without the ADMIN permission sees it, with the hashes of `digest` ids hidden.
    package static func masked(_ acl: [ACL]) -> [ACL] {
        acl.map { entry in
            guard entry.identity.scheme == Scheme.digest.rawValue,
                let colon = entry.identity.id.utf8.firstIndex(of: UInt8(ascii: ":"))
            else { return entry }
            var masked = entry
            masked.identity.id = String(entry.identity.id[..<colon]) + ":x"
            return masked
        }
    }

    /// Returns the name of an identity as its owner may see it. For `digest` this is the user name without the hash.
    package static func publicName(of identity: Identity) -> String {
        guard identity.scheme == Scheme.digest.rawValue,
            let colon = identity.id.utf8.firstIndex(of: UInt8(ascii: ":"))
        else { return identity.id }
        return String(identity.id[..<colon])
    }

    /// Returns the identities that an auth packet establishes.
    ///
    /// - Parameters:
    ///   - algorithm: the hash function of the `digest` scheme.
    ///   - superDigest: the super user's `digest` id, or `nil` if there is none.
    ///   - peerAddress: the client's address, which is its `ip` identity regardless of the credential.
    /// - Returns: `nil` if the scheme is unknown or does not use auth packets.
    package static func authenticate(
        scheme: String, credential: [UInt8], algorithm: DigestAlgorithm = .sha1, superDigest: String?,
        peerAddress: String
    ) -> [Identity]? {
        switch Scheme(rawValue: scheme) {
        case .digest:
            let id = DigestIdentity.make(credential: credential, algorithm)
            let own = Identity(scheme: scheme, id: id)
            guard let superDigest, id == superDigest else { return [own] }
            return [Identity(scheme: Scheme.superUser.rawValue, id: ""), own]
        case .ip: return [Identity(scheme: scheme, id: peerAddress)]
        default: return nil
        }
    }
}

/// An authentication scheme and the rules for its ids. Any name can be represented, including unknown ones.
package struct Scheme: RawRepresentable, Hashable, Sendable {
    package let rawValue: String
    package init(rawValue: String) { self.rawValue = rawValue }

    package static let world = Scheme(rawValue: "world")
    package static let auth = Scheme(rawValue: "auth")
    package static let digest = Scheme(rawValue: "digest")
    package static let ip = Scheme(rawValue: "ip")
    package static let x509 = Scheme(rawValue: "x509")
    package static let sasl = Scheme(rawValue: "sasl")
    /// The scheme of the super user, who may do everything. It cannot appear in an ACL.
    package static let superUser = Scheme(rawValue: "super")

    /// The schemes that are enabled by default.
    package static let standard: [Scheme] = [.digest, .ip]

    /// Returns whether this scheme is enabled and requires credentials, so that an `auth` ACL entry may expand to its
    /// identities.
    func provesIdentity(among schemes: [Scheme]) -> Bool {
        (self == .digest || self == .sasl || self == .x509) && schemes.contains(self)
    }

    /// Returns whether `id` is valid in an ACL entry of this scheme.
    func isValid(_ id: String) -> Bool {
        switch self {
        case .world: id == Identity.anyone.id
        case .digest: Self.hasTwoParts(id)
        case .ip: AddressMask(id) != nil
        case .sasl: !id.isEmpty
        default: false
        }
    }

    /// Returns whether a connection's `id` matches the id in an ACL entry of this scheme.
    func matches(_ id: String, _ entry: String) -> Bool {
        switch self {
        case .digest: id == entry
        case .ip: AddressMask(entry)?.matches(id) ?? false
        case .sasl where id == "super": true
        // Compare bytes, because Swift treats canonically equivalent strings as equal although they name different
        // users.
        default: id.utf8.elementsEqual(entry.utf8)
        }
    }

    /// Returns whether `id` has exactly two colon-separated parts. As in Java's `split`, trailing empty parts are
    /// ignored.
    private static func hasTwoParts(_ id: String) -> Bool {
        var parts = id.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        while let last = parts.last, last.isEmpty { parts.removeLast() }
        return parts.count == 2
    }
}
