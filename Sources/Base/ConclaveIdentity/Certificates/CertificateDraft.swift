import ConclaveCore

/// The contents of a certificate that is to be signed with ECDSA and SHA-256. Source: RFC 5280, 4.1 and 4.2.1.
package struct CertificateDraft: Sendable {
    package enum Host: Equatable, Sendable {
        case name(String)
        /// An IPv4 address of 4 bytes, or an IPv6 address of 16 bytes.
        case address([UInt8])
    }

    package enum Use: Equatable, Sendable {
        /// A CA, which signs the certificates of servers and clients.
        case authority
        /// A server, which accepts connections under these host names and also connects to other servers as a TLS
        /// client.
        case server([Host])
        case client
    }

    private typealias Tag = DER.Tag

    private let name: String
    private let use: Use
    private let validity: ClosedRange<CalendarTime>

    /// Creates a draft whose subject is `CN=name`.
    package init(name: String, use: Use, validity: ClosedRange<CalendarTime>) {
        self.name = name
        self.use = use
        self.validity = validity
    }

    /// Encodes the certificate and signs it with `sign`.
    ///
    /// - Parameters:
    ///   - publicKey: a SubjectPublicKeyInfo. It must be unique, because the serial number is derived from it.
    ///   - issuer: the signing CA, or `nil` for a self-signed certificate.
    package func certificate(
        publicKey: [UInt8], issuer: Certificate?, sign: ([UInt8]) throws(SecurityError) -> [UInt8]
    ) throws(SecurityError) -> Certificate {
        let algorithm = Self.algorithm
        let commonName = DER.make(
            Tag.sequence, DER.make(Tag.identifier, [0x55, 4, 3]), DER.make(Tag.utf8, Array(name.utf8)))
        let subject = DER.make(Tag.sequence, DER.make(Tag.set, commonName))
        let key = SHA1.hash(publicKey)
        let extensions =
            restrictions + Self.field(.subjectKey, DER.make(Tag.octets, key))
            + Self.authorityKeyIdentifier(signer: issuer)
        let body = DER.make(
            Tag.sequence, DER.make(Tag.version, DER.make(Tag.integer, [2])),
            DER.make(Tag.integer, [1], Array(key[..<16])), algorithm, issuer?.encodedSubject ?? subject,
            DER.make(Tag.sequence, validity.lowerBound.der, validity.upperBound.der), subject, publicKey,
            DER.make(Tag.extensions, DER.make(Tag.sequence, extensions)))
        return try Certificate(der: DER.make(Tag.sequence, body, algorithm, DER.make(Tag.bits, [0], try sign(body))))
    }

    static let algorithm = DER.make(Tag.sequence, DER.make(Tag.identifier, [0x2A, 0x86, 0x48, 0xCE, 0x3D, 4, 3, 2]))

    /// Returns the authority key identifier extension for `signer`, or no bytes if the signer has no key identifier.
    static func authorityKeyIdentifier(signer: Certificate?) -> [UInt8] {
        signer?.keyIdentifier.map { field(.issuerKey, DER.make(Tag.sequence, DER.make(0x80, $0))) } ?? []
    }

    /// The X.509 extensions in use. Each raw value is the `x` in the extension's OID, 2.5.29.x.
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
    private static let serverAuth = DER.make(Tag.identifier, [0x2B, 6, 1, 5, 5, 7, 3, 1])
    private static let clientAuth = DER.make(Tag.identifier, [0x2B, 6, 1, 5, 5, 7, 3, 2])

    private var restrictions: [UInt8] {
        switch use {
        case .authority:
            // The CA may sign certificates and revocation lists, and its path length of 0 forbids intermediate CAs.
            Self.field(.constraints, DER.make(Tag.sequence, Self.yes, DER.make(Tag.integer, [0])))
                + Self.field(.keyUsage, DER.make(Tag.bits, [1, 0x06]))
        case .server(let hosts): Self.leaf(hosts, purposes: Self.serverAuth + Self.clientAuth)
        // Add a dummy host name. Without one, the common name would be treated as a host name, and a client named like
        // a server could join the ensemble.
        case .client: Self.leaf([.name("client.invalid")], purposes: Self.clientAuth)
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
