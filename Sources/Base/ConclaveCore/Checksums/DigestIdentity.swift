/// The hash with which the `digest` scheme derives an identity from `user:password`. All servers and all existing ACLs
/// must use the same algorithm.
package enum DigestAlgorithm: String, CaseIterable, Sendable {
    /// SHA-1, which is Apache ZooKeeper's default.
    case sha1 = "SHA1"
    /// SHA-2 with 256 bits.
    case sha256 = "SHA-256"
    /// SHA-2 with 384 bits.
    case sha384 = "SHA-384"
    /// SHA-2 with 512 bits.
    case sha512 = "SHA-512"

    /// Looks up an algorithm by its Java name, ignoring case.
    package init?(name: String) {
        let name = name.uppercased()
        guard let found = Self(rawValue: ["SHA", "SHA-1"].contains(name) ? "SHA1" : name) else { return nil }
        self = found
    }

    func hash(_ message: [UInt8]) -> [UInt8] {
        switch self {
        case .sha1: SHA1.hash(message)
        case .sha256: SHA2.hash256(message)
        case .sha384: SHA2.hash384(message)
        case .sha512: SHA2.hash512(message)
        }
    }
}

/// The identity that the `digest` scheme gives to `user:password`.
package enum DigestIdentity {
    /// Returns `user:base64(hash of user:password)`, where the user is the part of the credential before the first
    /// colon.
    package static func make(credential: [UInt8], _ algorithm: DigestAlgorithm = .sha1) -> String {
        let user = credential.prefix { $0 != UInt8(ascii: ":") }
        return String(decoding: user, as: UTF8.self) + ":" + Base64.encode(algorithm.hash(credential))
    }

    /// What to tell a person whose `digest` id is not well formed. It does not quote the id, which may hold a password.
    package static let requirement =
        "a digest id must be USER:HASH, where HASH is the hash of USER:PASSWORD in Base64, and never the password itself; "
        + "auth::cdrwa names the identities that you have logged in with"

    /// Whether ``make(credential:_:)`` can return `id`, with any algorithm. Every other id matches no client.
    package static func isWellFormed(_ id: String) -> Bool {
        let parts = id.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, let hash = Base64.decode(String(parts[1])), Base64.encode(hash) == parts[1] else {
            return false
        }
        return DigestAlgorithm.allCases.contains { $0.hash([]).count == hash.count }
    }
}
