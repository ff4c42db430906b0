import ConclaveCore

/// A certificate before it is signed, with ECDSA and SHA-256. Source: RFC 5280, 4.1 and 4.2.1.
package struct CertificateDraft: Sendable {
    package enum Host: Equatable, Sendable {
        case name(String)
        /// 4 or 16 bytes.
        case address([UInt8])
    }

    package enum Use: Equatable, Sendable {
        /// Signs the certificates of servers and clients.
        case authority
        /// Accepts connections at these hosts, and dials other servers.
        case server([Host])
        case client
    }

    private typealias Tag = DER.Tag

    private let name: String
    private let use: Use
    private let validity: ClosedRange<CalendarTime>

    /// - Parameter name: the subject is `CN=name`.
    package init(name: String, use: Use, validity: ClosedRange<CalendarTime>) {
        self.name = name
        self.use = use
        self.validity = validity
    }

    /// - Parameters:
    ///   - publicKey: a SubjectPublicKeyInfo that no other certificate has: the serial number is made of it.
    ///   - issuer: `nil` for a certificate that signs itself.
    package func certificate(
        publicKey: [UInt8], issuer: Certificate?, sign: ([UInt8]) throws(SecurityError) -> [UInt8]
    ) throws(SecurityError) -> Certificate {
        let algorithm = Self.algorithm
        let commonName = DER.make(
            Tag.sequence, DER.make(Tag.identifier, [0x55, 4, 3]), DER.make(Tag.utf8, Array(name.utf8)))
        let subject = DER.make(Tag.sequence, DER.make(Tag.set, commonName))
        let key = SHA1.hash(publicKey)
        let extensions = restrictions + Self.field(.subjectKey, DER.make(Tag.octets, key)) + Self.naming(signer: issuer)
        let body = DER.make(
            Tag.sequence, DER.make(Tag.version, DER.make(Tag.integer, [2])),
            DER.make(Tag.integer, [1], Array(key[..<16])), algorithm, issuer?.encodedSubject ?? subject,
            DER.make(Tag.sequence, validity.lowerBound.der, validity.upperBound.der), subject, publicKey,
            DER.make(Tag.extensions, DER.make(Tag.sequence, extensions)))
        return try Certificate(der: DER.make(Tag.sequence, body, algorithm, DER.make(Tag.bits, [0], try sign(body))))
    }

    static let algorithm = DER.make(Tag.sequence, DER.make(Tag.identifier, [0x2A, 0x86, 0x48, 0xCE, 0x3D, 4, 3, 2]))

    /// The extension that names the key of a CA, if it has an identifier.
    static func naming(signer: Certificate?) -> [UInt8] {
        signer?.keyIdentifier.map { field(.issuerKey, DER.make(Tag.sequence, DER.make(0x80, $0))) } ?? []
    }

    /// The last numbers of the identifiers 2.5.29.x.
    enum Extension: UInt8 {
        case subjectKey = 14
        case keyUsage = 15
        case hosts = 17
        case constraints = 19
        case listNumber = 20
        case issuerKey = 35
        case purposes = 37
    }

    private static let yes = DER.make(Tag.boolean, [0xFF])
    private static let accepting = DER.make(Tag.identifier, [0x2B, 6, 1, 5, 5, 7, 3, 1])
    private static let dialling = DER.make(Tag.identifier, [0x2B, 6, 1, 5, 5, 7, 3, 2])

    private var restrictions: [UInt8] {
        switch use {
        case .authority:
            // No authority below it; it signs certificates and revocation lists.
            Self.field(.constraints, DER.make(Tag.sequence, Self.yes, DER.make(Tag.integer, [0])))
                + Self.field(.keyUsage, DER.make(Tag.bits, [1, 0x06]))
        case .server(let hosts): Self.leaf(hosts, purposes: Self.accepting + Self.dialling)
        // Without any host its common name would count as one, and a client named like a server could join the ensemble.
        case .client: Self.leaf([.name("client.invalid")], purposes: Self.dialling)
        }
    }

    private static func leaf(_ hosts: [Host], purposes: [UInt8]) -> [UInt8] {
        let names = hosts.flatMap { host in
            switch host {
            case .name(let name): DER.make(Tag.hostName, Array(name.utf8))
            case .address(let bytes): DER.make(Tag.address, bytes)
            }
        }
        let fields = [
            field(.constraints, DER.make(Tag.sequence)), field(.keyUsage, DER.make(Tag.bits, [7, 0x80])),
            field(.purposes, DER.make(Tag.sequence, purposes)), field(.hosts, DER.make(Tag.sequence, names)),
        ]
        return Array(fields.joined())
    }

    static func field(_ kind: Extension, _ value: [UInt8]) -> [UInt8] {
        let critical = kind == .constraints || kind == .keyUsage ? yes : []
        return DER.make(
            Tag.sequence, DER.make(Tag.identifier, [0x55, 29, kind.rawValue]), critical, DER.make(Tag.octets, value))
    }
}
