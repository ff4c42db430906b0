import ConclaveConsensus
import ConclaveCore
import ConclaveServer

@testable import ConclaveAdmin
@testable import ConclaveIdentity

/// The parsers of outside material, each with what must hold for any input. `ParserPropertyTests` and `Tests/Fuzz/run`
/// both use this.
enum FuzzedParser: String, CaseIterable {
    case der, pem, jks, login, sasl, http

    /// - Returns: the property that the input breaks, if any.
    func check(_ bytes: [UInt8]) -> String? {
        switch self {
        case .der: Self.der(bytes)
        case .pem: Self.pem(bytes)
        case .jks: Self.jks(bytes)
        case .login: Self.login(String(decoding: bytes, as: UTF8.self))
        case .sasl: Self.sasl(bytes)
        case .http:
            Self.requests(in: bytes, pieces: max(1, bytes.count)) == Self.requests(in: bytes, pieces: 7)
                ? nil : "the pieces matter"
        }
    }

    private static func der(_ bytes: [UInt8]) -> String? {
        var bags = PKCS12Bags()
        _ = try? bags.take(bytes)
        guard bags.marked.allSatisfy(bags.certificates.contains) else { return "a trusted entry is no certificate" }
        if let list = try? RevocationList(der: bytes) {
            let revocations = Revocations([list, list]) { _, _ in true }
            guard revocations.firstToEnd?.end == list.end else { return "a list's end is lost" }
            _ = revocations.expired(at: list.start).map { "\($0.start)" }
        }
        guard let certificate = try? Certificate(der: bytes) else { return nil }
        _ = CertificateRefusal(.expired, certificate).predicate(of: certificate)
        guard certificate.chain(among: [certificate]) == [certificate] else { return "a chain has a loop" }
        for name in certificate.alternativeNames where DistinguishedName.canonical("\(name)") != "\(name)" {
            return "an ACL cannot name an alternative name"
        }
        return AlternativeName(certificate.subject) == nil ? nil : "a subject passes for an alternative name"
    }

    private static func pem(_ bytes: [UInt8]) -> String? {
        guard let pem = PEM(bytes) else { return nil }
        if let (text, isEncrypted) = try? pem.privateKey(), !isEncrypted,
            (try? PEM(Array(text.utf8))?.privateKey())?.text != text
        {
            return "a key changes when it is read again"
        }
        for label in ["CERTIFICATE", RevocationList.label] {
            guard let blocks = try? pem.blocks(label), !blocks.isEmpty else { continue }
            let joined = blocks.flatMap { PEM.text(label, $0).utf8.dropLast() }
            guard (try? PEM(joined)?.blocks(label)) == blocks else { return "blocks change when they are joined" }
        }
        return nil
    }

    private static func jks(_ bytes: [UInt8]) -> String? {
        guard (try? JavaKeyStore(bytes, password: "another")) == nil else { return "a wrong password opens a store" }
        for password in [nil, "secret"] {
            guard let store = try? JavaKeyStore(bytes, password: password) else { continue }
            for entry in store.entries where (try? store.privateKey(of: entry)) != nil && password == nil {
                return "a key opens without its password"
            }
        }
        return nil
    }

    private static func login(_ text: String) -> String? {
        _ = try? UserList(text)
        if let name = DistinguishedName.canonical(text), DistinguishedName.canonical(name) != name {
            return "a canonical name changes"
        }
        guard let file = try? LoginFile(text, environment: ["WORD": "z"]) else { return nil }
        _ = (file.kerberos(of: "Server"), file.login(of: "QuorumLearner"))
        let commented = try? LoginFile("/* a */" + text + "\n// b", environment: ["WORD": "z"], using: ["Server"])
        return commented?.users(of: "Server") == file.users(of: "Server") ? nil : "comments change the users"
    }

    private static func sasl(_ bytes: [UInt8]) -> String? {
        var stream = bytes
        while (try? LoginPacket.take(from: &stream)) != nil {}
        let names = try? KerberosNames(
            rules: "RULE:[2:$1@$0](.*@B)s/@.*// DEFAULT", removesHost: true, removesRealm: false)
        _ = try? names?.id(of: String(decoding: bytes.prefix(300), as: UTF8.self), defaultRealm: "A")
        let conversation = DigestMD5(.clients, nonce: "n")
        _ = try? conversation.respond(to: bytes, as: Login(user: "bob", password: "secret"))
        let logins = [Login(user: "bob", password: "one that no input knows")]
        return (try? conversation.verify(bytes, among: logins)) == nil ? nil : "somebody gets in without the password"
    }

    /// What a decoder makes of a stream that comes in pieces of some length, up to its first error.
    private static func requests(in bytes: [UInt8], pieces: Int) -> [String] {
        var (decoder, found, body) = (HTTPDecoder(), [String](), [UInt8]())
        for start in stride(from: 0, to: bytes.count, by: pieces) {
            decoder.append(Array(bytes[start...].prefix(pieces)))
            do throws(HTTPError) {
                while true {
                    body += try decoder.takeBody()
                    guard !decoder.isInBody, let request = try decoder.nextRequest() else { break }
                    let number = try? request.number("version")
                    found.append("\(body) \(request.method) \(request.path) \(request.keepsConnection) \(number ?? 0)")
                    body = []
                }
            } catch {
                return found + ["\(error.status)"]
            }
        }
        return found + ["\(body)"]
    }
}
