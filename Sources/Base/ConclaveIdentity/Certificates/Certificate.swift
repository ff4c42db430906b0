/// What a certificate says. Whether it is true, the TLS library decides.
///
/// Source: RFC 5280, 4.1.
package struct Certificate: Equatable, Sendable {
    /// A side of a TLS connection, with the identifier of its extended key usage.
    package enum Use: String, Sendable {
        case server = "1.3.6.1.5.5.7.3.1"
        case client = "1.3.6.1.5.5.7.3.2"
    }

    package let der: [UInt8]
    /// See ``DistinguishedName``; empty if the certificate has none.
    package let subject: String
    package let issuer: Issuer
    package let start: CalendarTime
    package let end: CalendarTime
    /// In the order of the certificate.
    package let alternativeNames: [AlternativeName]
    /// Whether it may sign others.
    package let isAuthority: Bool
    /// Whether its key usage, if it has one, allows it to sign revocation lists (`cRLSign`).
    package let maySignLists: Bool
    /// As it is encoded.
    let serial: [UInt8]
    let encodedSubject: [UInt8]
    /// By which the certificates that it signs name its key.
    let keyIdentifier: [UInt8]?
    /// The names of the revocation lists that cover it, if its issuer has several.
    let listNames: [[UInt8]]
    /// `nil` for any.
    private let usages: [String]?
    /// Whether its key usage, if it has one, includes signatures. Java demands that of clients, OpenSSL does not.
    private let signs: Bool

    package init(der: [UInt8]) throws(SecurityError) {
        var fields = try DER(der[...]).parts(atLeast: 3)[0].parts()
        if fields.first?.tag == DER.Tag.version { fields.removeFirst() }
        // Serial number, algorithm, issuer, validity, subject, key.
        guard fields.count >= 6, let last = fields.last else { throw DER.malformed }
        let validity = try fields[3].parts(atLeast: 2)
        let extensions = last.tag == DER.Tag.extensions ? try DER(last.content).entries() : [:]
        self.der = der
        (start, end) = (try CalendarTime(validity[0]), try CalendarTime(validity[1]))
        (subject, encodedSubject) = (try DistinguishedName.text(of: fields[4]), Array(fields[4].whole))
        (serial, issuer) = (Array(fields[0].content), try Issuer(fields[2], extensions))
        keyIdentifier = try extensions["2.5.29.14"].map(DER.init).map { Array($0.content) }
        alternativeNames = try extensions["2.5.29.17"].map(DER.init)?.parts().compactMap(AlternativeName.init) ?? []
        // The TLS library refuses a certificate in which these are malformed.
        let parts = { (identifier: String) in extensions[identifier].flatMap { try? DER($0).parts() } }
        let constraint = parts("2.5.29.19")?.first
        isAuthority = constraint?.tag == DER.Tag.boolean && constraint?.content.first != 0
        usages = parts("2.5.29.37")?.compactMap { try? $0.identifier() }
        let keyUsage: UInt8? = extensions["2.5.29.15"].flatMap { try? DER($0).content.dropFirst().first ?? 0 }
        let allowed = keyUsage ?? UInt8.max
        signs = allowed & 0x80 != 0
        maySignLists = allowed & 0x02 != 0
        listNames = parts("2.5.29.31")?.flatMap(RevocationList.names) ?? []
    }

    /// The names and addresses that it is for.
    package var hosts: [String] { alternativeNames.filter { $0.kind == .dns || $0.kind == .ip }.map(\.value) }

    /// What it is for, as part of a sentence.
    package var names: String { hosts.isEmpty ? subject : hosts.prefix(10).joined(separator: ", ") }

    /// Whose it is, for messages.
    package var owner: String { identity(from: nil) ?? "no name" }

    package func allows(_ use: Use) -> Bool { usages?.contains(use.rawValue) != false && (signs || use == .server) }

    package func isValid(at time: CalendarTime) -> Bool { start <= time && time <= end }

    /// Its id in the scheme `x509`: the first alternative name of a kind, else the subject, else any alternative name.
    package func identity(from preferred: AlternativeName.Kind?) -> String? {
        let first = { (kind: AlternativeName.Kind) in alternativeNames.first { $0.kind == kind }?.description }
        return preferred.flatMap(first)
            ?? (subject.isEmpty ? AlternativeName.Kind.allCases.compactMap(first).first : subject)
    }

    /// As what it signs names it.
    package var asIssuer: Issuer { Issuer(name: subject, keyIdentifier: keyIdentifier) }

    /// This one, then its issuers as far as they are among some others. Names decide, not signatures.
    package func chain(among others: [Certificate]) -> [Certificate] {
        var (chain, last) = ([self], self)
        while !last.issuer.mayBe(last.asIssuer), chain.count < Self.chainLimit {
            let issuers = others.filter { last.issuer.mayBe($0.asIssuer) && !chain.contains($0) }
            // Of a CA that has been renewed, the newer certificate.
            guard let next = issuers.max(by: { $0.end < $1.end }) else { break }
            chain.append(next)
            last = next
        }
        return chain
    }

    /// The most that Java's side of a connection takes.
    private static let chainLimit = 10
}

/// How a certificate or a revocation list names the CA that has signed it.
package struct Issuer: Hashable, Sendable {
    package let name: String
    let keyIdentifier: [UInt8]?
    /// Names count as equal whatever their case, their spacing and their encoding (RFC 5280, 7.1).
    package let comparableName: String

    init(name: String, keyIdentifier: [UInt8]?) {
        self.name = name
        self.keyIdentifier = keyIdentifier
        comparableName = name.lowercased().split(separator: " ").joined(separator: " ")
    }

    init(_ name: DER, _ extensions: [String: ArraySlice<UInt8>]) throws(SecurityError) {
        // Without an identifier the name alone counts.
        let key = extensions["2.5.29.35"].flatMap { try? DER($0).parts().first { $0.tag == 0x80 } }
        self.init(name: try DistinguishedName.text(of: name), keyIdentifier: key.map { Array($0.content) })
    }

    /// Whether nothing tells the two apart.
    package func mayBe(_ other: Issuer) -> Bool {
        comparableName == other.comparableName
            && (keyIdentifier == nil || other.keyIdentifier == nil || keyIdentifier == other.keyIdentifier)
    }
}
