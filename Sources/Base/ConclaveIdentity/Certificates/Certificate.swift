/// The parsed fields of an X.509 certificate. Verifying the certificate is left to the TLS library.
///
/// Source: RFC 5280, 4.1.
package struct Certificate: Equatable, Sendable {
    /// A role in a TLS connection. The raw value is the OID of the corresponding extended key usage.
    package enum Use: String, Sendable {
        case server = "1.3.6.1.5.5.7.3.1"
        case client = "1.3.6.1.5.5.7.3.2"
    }

    package let der: [UInt8]
    /// The subject in the format of ``DistinguishedName``, or an empty string if the certificate has no subject.
    package let subject: String
    package let issuer: Issuer
    package let start: CalendarTime
    package let end: CalendarTime
    /// The subject alternative names, in the order in which the certificate lists them.
    package let alternativeNames: [AlternativeName]
    /// Whether this is a CA certificate, which may sign other certificates.
    package let isAuthority: Bool
    /// Whether the certificate may sign revocation lists, because it has the `cRLSign` key usage or no key usage
    /// extension.
    package let maySignLists: Bool
    /// The serial number, as the raw content of its DER integer.
    let serial: [UInt8]
    let encodedSubject: [UInt8]
    /// The subject key identifier, by which certificates issued by this CA refer to its key.
    let keyIdentifier: [UInt8]?
    /// The names of the CRL distribution points. They select the applicable revocation lists if the issuer publishes
    /// several.
    let distributionPoints: [[UInt8]]
    /// The OIDs of the extended key usages, or `nil` if the certificate does not restrict them.
    private let usages: [String]?
    /// Whether the key usage, if present, allows digital signatures. Java requires this of client certificates, but
    /// OpenSSL does not.
    private let signs: Bool

    package init(der: [UInt8]) throws(SecurityError) {
        var fields = try DER(der[...]).parts(atLeast: 3)[0].parts()
        if fields.first?.tag == DER.Tag.version { fields.removeFirst() }
        // The six required fields are the serial number, algorithm, issuer, validity, subject and public key.
        guard fields.count >= 6, let last = fields.last else { throw DER.malformed }
        let validity = try fields[3].parts(atLeast: 2)
        let extensions = last.tag == DER.Tag.extensions ? try DER(last.content).entries() : [:]
        self.der = der
        (start, end) = (try CalendarTime(validity[0]), try CalendarTime(validity[1]))
        (subject, encodedSubject) = (try DistinguishedName.text(of: fields[4]), Array(fields[4].whole))
        (serial, issuer) = (Array(fields[0].content), try Issuer(fields[2], extensions))
        keyIdentifier = try extensions["2.5.29.14"].map(DER.init).map { Array($0.content) }
        alternativeNames = try extensions["2.5.29.17"].map(DER.init)?.parts().compactMap(AlternativeName.init) ?? []
        // Parse errors in these extensions can be ignored, because the TLS library rejects such a certificate.
        let parts = { (identifier: String) in extensions[identifier].flatMap { try? DER($0).parts() } }
        let constraint = parts("2.5.29.19")?.first
        isAuthority = constraint?.tag == DER.Tag.boolean && constraint?.content.first != 0
        usages = parts("2.5.29.37")?.compactMap { try? $0.identifier() }
        let keyUsage: UInt8? = extensions["2.5.29.15"].flatMap { try? DER($0).content.dropFirst().first ?? 0 }
        let allowed = keyUsage ?? UInt8.max
        signs = allowed & 0x80 != 0
        maySignLists = allowed & 0x02 != 0
        distributionPoints = parts("2.5.29.31")?.flatMap(RevocationList.names) ?? []
    }

    /// The DNS names and IP addresses for which the certificate is valid.
    package var hosts: [String] { alternativeNames.filter { $0.kind == .dns || $0.kind == .ip }.map(\.value) }

    /// Up to ten of the certificate's hosts, or its subject if it has no hosts, formatted for an error message.
    package var names: String { hosts.isEmpty ? subject : hosts.prefix(10).joined(separator: ", ") }

    /// The name of the certificate's owner, for use in messages.
    package var owner: String { identity(from: nil) ?? "no name" }

    package func allows(_ use: Use) -> Bool { usages?.contains(use.rawValue) != false && (signs || use == .server) }

    package func isValid(at time: CalendarTime) -> Bool { start <= time && time <= end }

    /// Returns the certificate's `x509` id: the first alternative name of the preferred kind, or else the subject, or
    /// else any alternative name.
    package func identity(from preferred: AlternativeName.Kind?) -> String? {
        let first = { (kind: AlternativeName.Kind) in alternativeNames.first { $0.kind == kind }?.description }
        return preferred.flatMap(first)
            ?? (subject.isEmpty ? AlternativeName.Kind.allCases.compactMap(first).first : subject)
    }

    /// The issuer that appears in the certificates and revocation lists signed by this certificate.
    package var asIssuer: Issuer { Issuer(name: subject, keyIdentifier: keyIdentifier) }

    /// Returns this certificate followed by its chain of issuers, as far as they are found in `others`. Issuers are
    /// matched by name and key identifier, without checking signatures.
    package func chain(among others: [Certificate]) -> [Certificate] {
        var (chain, last) = ([self], self)
        while !last.issuer.mayBe(last.asIssuer), chain.count < Self.chainLimit {
            let issuers = others.filter { last.issuer.mayBe($0.asIssuer) && !chain.contains($0) }
            // If a CA has been renewed, choose its certificate that expires last.
            guard let next = issuers.max(by: { $0.end < $1.end }) else { break }
            chain.append(next)
            last = next
        }
        return chain
    }

    /// The longest certificate chain that a Java peer accepts.
    private static let chainLimit = 10
}

/// How a certificate or a revocation list names the CA that has signed it.
package struct Issuer: Hashable, Sendable {
    package let name: String
    let keyIdentifier: [UInt8]?
    /// The name normalised for comparison, which ignores case, spacing and string encoding (RFC 5280, 7.1).
    package let comparableName: String

    init(name: String, keyIdentifier: [UInt8]?) {
        self.name = name
        self.keyIdentifier = keyIdentifier
        comparableName = name.lowercased().split(separator: " ").joined(separator: " ")
    }

    init(_ name: DER, _ extensions: [String: ArraySlice<UInt8>]) throws(SecurityError) {
        // If the authority key identifier is missing or malformed, issuers are compared by name alone.
        let key = extensions["2.5.29.35"].flatMap { try? DER($0).parts().first { $0.tag == 0x80 } }
        self.init(name: try DistinguishedName.text(of: name), keyIdentifier: key.map { Array($0.content) })
    }

    /// Returns whether both values can refer to the same CA: the names match, and so do the key identifiers if both are
    /// present.
    package func mayBe(_ other: Issuer) -> Bool {
        comparableName == other.comparableName
            && (keyIdentifier == nil || other.keyIdentifier == nil || keyIdentifier == other.keyIdentifier)
    }
}
