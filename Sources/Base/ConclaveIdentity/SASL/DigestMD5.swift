import ConclaveCore

/// A user name and password.
package struct Login: Equatable, Sendable {
    package let user: String
    package let password: String

    package init(user: String, password: String) {
        self.user = user
        self.password = password
    }
}

/// One side of a SASL DIGEST-MD5 exchange, in which client and server both prove that they know a password without
/// sending it.
///
/// ```
/// client ── empty ─▶   ◀─ challenge ──   ── response ─▶   ◀─ confirmation ── server
/// ```
///
/// Source: RFC 2831; ClientProtocol.md, section 10.1.
package struct DigestMD5: Sendable {
    package enum Service: Sendable { case clients, servers }

    /// The maximum size of a token.
    package static let tokenBytes = 4_096

    private let realm: String
    private let uri: String
    private let nonce: String

    /// Starts an exchange whose nonce is derived from `secret` and `serial`.
    ///
    /// - Parameters:
    ///   - secret: random bytes that are known only to this side.
    ///   - serial: a number that is unique among all exchanges with this secret.
    package init(_ service: Service, secret: [UInt8], serial: UInt64) {
        self.init(service, nonce: Base64.encode(Array(SHA2.hash256(secret + Array("\(serial)".utf8))[..<30])))
    }

    package init(_ service: Service, nonce: String) {
        realm = service == .clients ? "zk-sasl-md5" : "zk-quorum-sasl-md5"
        uri = (service == .clients ? "zookeeper/" : "zookeeper-quorum/") + realm
        self.nonce = nonce
    }

    // MARK: The server

    package var challenge: [UInt8] {
        Array("realm=\"\(realm)\",nonce=\"\(nonce)\",charset=utf-8,algorithm=md5-sess".utf8)
    }

    /// Verifies a client's response to ``challenge``, and returns the user name and the confirmation to send back.
    package func verify(
        _ token: [UInt8], among logins: [Login]
    ) throws(SecurityError) -> (user: String, confirmation: [UInt8]) {
        let fields = try Self.fields(token)
        guard let user = fields["username"], let response = fields["response"], fields["cnonce"] != nil,
            fields["nonce"] == nonce, fields["nc"] == "00000001", fields["realm"] == realm,
            fields["digest-uri"]?.lowercased() == uri, fields["qop", default: "auth"] == "auth",
            fields["charset", default: "utf-8"] == "utf-8"
        else { throw SecurityError("the response does not answer the challenge") }
        guard fields["authzid", default: user] == user else {
            throw SecurityError("acting for another user is not allowed")
        }
        for password in logins.passwords(of: user.utf8) {
            // Try both encodings. Java follows the RFC and hashes Latin-1 where possible, whereas kazoo always hashes
            // UTF-8.
            for encoding in [Self.latinIfPossible, { Array($0.utf8) }] {
                let proof = Self.proof(fields, password: password ?? "", encoding)
                guard proof.response.utf8.isSameSecret(as: response.utf8), password != nil else { continue }
                return (user, proof.confirmation)
            }
        }
        throw SecurityError(logins.reasonToRefuse(user))
    }

    // MARK: The client

    /// Returns the response to a server's challenge, and the confirmation to expect from a server that knows the
    /// password.
    package func respond(
        to challenge: [UInt8], as login: Login
    ) throws(SecurityError) -> (response: [UInt8], confirmation: [UInt8]) {
        let offer = try Self.fields(challenge)
        guard let theirs = offer["nonce"], offer["algorithm"] == "md5-sess" else {
            throw SecurityError("the server does not offer DIGEST-MD5")
        }
        let fields = [
            "username": login.user, "realm": realm, "nonce": theirs, "cnonce": nonce, "digest-uri": uri,
            "authzid": login.user,
        ]
        let proof = Self.proof(fields, password: login.password, Self.latinIfPossible)
        var token = Array("charset=utf-8,nc=00000001,qop=auth,response=\(proof.response)".utf8)
        for (key, value) in fields.sorted(by: { $0.key < $1.key }) {
            token += ",\(key)=\"".utf8
            for byte in value.utf8 {
                token += byte == Self.quote || byte == Self.escape ? [Self.escape, byte] : [byte]
            }
            token.append(Self.quote)
        }
        return (token, proof.confirmation)
    }

    // MARK: Both

    /// Returns the nonce that the sender of a challenge or response has chosen, or `nil` if the token is malformed.
    package static func sendersNonce(in token: [UInt8]) -> String? {
        (try? fields(token)).flatMap { $0["cnonce"] ?? $0["nonce"] }
    }

    private static let (quote, escape, comma) = (UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: ","))

    private static func proof(
        _ fields: [String: String], password: String, _ encoding: (String) -> [UInt8]
    ) -> (response: String, confirmation: [UInt8]) {
        let field = { fields[$0, default: ""] }
        let secret = [field("username"), field("realm"), password].map(encoding).joined(separator: ":".utf8)
        let session = ["nonce", "cnonce", "authzid"].compactMap { fields[$0] }.map { ":" + $0 }.joined()
        let key = MD5.hash(MD5.hash(Array(secret)) + session.utf8).hexDigits
        func sign(_ method: String) -> String {
            let subject = MD5.hash(Array("\(method):\(field("digest-uri"))".utf8)).hexDigits
            return MD5.hash(Array("\(key):\(field("nonce")):00000001:\(field("cnonce")):auth:\(subject)".utf8))
                .hexDigits
        }
        return (sign("AUTHENTICATE"), Array("rspauth=\(sign(""))".utf8))
    }

    private static func latinIfPossible(_ text: String) -> [UInt8] {
        let bytes = text.unicodeScalars.compactMap { UInt8(exactly: $0.value) }
        return bytes.count == text.unicodeScalars.count ? bytes : Array(text.utf8)
    }

    /// Reads `key=value,key="value"`.
    private static func fields(_ token: [UInt8]) throws(SecurityError) -> [String: String] {
        let malformed = SecurityError("malformed DIGEST-MD5 token")
        guard token.count <= tokenBytes else { throw malformed }
        var (fields, rest) = ([String: String](), token[...])
        while true {
            rest = rest.drop { $0 == comma || $0 <= 0x20 }
            if rest.isEmpty { return fields }
            guard let equals = rest.firstIndex(of: UInt8(ascii: "=")) else { throw malformed }
            let key = String(decoding: rest[..<equals].filter { $0 > 0x20 }, as: UTF8.self).lowercased()
            rest = rest[(equals + 1)...].drop { $0 <= 0x20 }
            guard let bytes = value(&rest), let text = String(validating: bytes, as: UTF8.self),
                fields.updateValue(text, forKey: key) == nil
            else { throw malformed }
        }
    }

    private static func value(_ rest: inout ArraySlice<UInt8>) -> [UInt8]? {
        guard rest.first == quote else {
            let bare = rest.prefix { $0 != comma && $0 > 0x20 }
            rest.removeFirst(bare.count)
            return Array(bare)
        }
        rest.removeFirst()
        var bytes: [UInt8] = []
        while let byte = rest.popFirst() {
            if byte == quote { return bytes }
            guard let meant = byte == escape ? rest.popFirst() : byte else { break }
            bytes.append(meant)
        }
        return nil
    }
}
