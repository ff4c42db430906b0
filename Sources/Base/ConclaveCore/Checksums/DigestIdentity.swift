/// How the `digest` scheme makes an identity of `user:password`. Servers and lists that were written before have to agree.
public enum DigestAlgorithm: String, CaseIterable, Sendable {
    /// What Apache's servers use unless told otherwise.
    case sha1 = "SHA1"
    /// SHA-2 with 256 bits.
    case sha256 = "SHA-256"
    /// SHA-2 with 384 bits.
    case sha384 = "SHA-384"
    /// SHA-2 with 512 bits.
    case sha512 = "SHA-512"

    /// Finds an algorithm by the name that Java gives it, in any case.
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
    /// `user:base64(hash of user:password)`; the user is what stands before the first colon.
    package static func make(credential: [UInt8], _ algorithm: DigestAlgorithm = .sha1) -> String {
        let user = credential.prefix { $0 != UInt8(ascii: ":") }
        return String(decoding: user, as: UTF8.self) + ":" + Base64.encode(algorithm.hash(credential))
    }
}
