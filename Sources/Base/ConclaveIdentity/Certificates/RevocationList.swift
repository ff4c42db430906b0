import ConclaveCore

/// The parsed fields of a certificate revocation list (CRL). Verifying its signature is left to the TLS library.
///
/// Source: RFC 5280, 5.
package struct RevocationList: Sendable {
    package static let label = "X509 CRL"

    package let issuer: Issuer
    package let start: CalendarTime
    /// The time at which the list expires (`nextUpdate`), or `nil` if it has no such field.
    package let end: CalendarTime?
    /// When each serial number was revoked.
    private var revoked: [[UInt8]: CalendarTime] = [:]
    /// The DER tags of the fields in the issuing distribution point extension, which restrict the list's scope. It is
    /// empty if the list covers all of the issuer's certificates.
    private var scope: [UInt8] = []
    private var names: [[UInt8]] = []
    /// Whether this is a delta CRL or has an unknown critical extension. Such a list cannot show that a certificate is
    /// unrevoked.
    private var isIncomplete = false

    private static let (onlyLeaves, onlyAuthorities): (UInt8, UInt8) = (0x81, 0x82)
    /// The tags of `onlySomeReasons` and `onlyContainsAttributeCerts`. A list with either field fully covers no
    /// certificate.
    private static let partialScopes: [UInt8] = [0x83, 0x85]

    package init(der: [UInt8]) throws(SecurityError) {
        var fields = try DER(der[...]).parts(atLeast: 3)[0].parts()[...]
        if fields.first?.tag == DER.Tag.integer { fields.removeFirst() }
        guard fields.popFirst() != nil, let name = fields.popFirst(), let made = fields.popFirst() else {
            throw DER.malformed
        }
        func optional(_ tags: UInt8...) -> DER? { tags.contains { $0 == fields.first?.tag } ? fields.popFirst() : nil }
        start = try CalendarTime(made)
        end = try optional(DER.Tag.utcTime, DER.Tag.generalizedTime).map(CalendarTime.init)
        for entry in try optional(DER.Tag.sequence)?.parts() ?? [] {
            let parts = try entry.parts(atLeast: 2)
            revoked[Array(parts[0].content)] = try CalendarTime(parts[1])
        }
        let more = try optional(DER.Tag.version).map(\.content).map(DER.init)
        let extensions = try more?.entries() ?? [:]
        guard fields.isEmpty else { throw DER.malformed }
        issuer = try Issuer(name, extensions)
        for entry in try more?.parts() ?? [] {
            let parts = try entry.parts(atLeast: 2)
            let (name, isCritical) = (try parts[0].identifier(), parts.count > 2 && parts[1].content.first != 0)
            if name == "2.5.29.27" || isCritical && name != "2.5.29.28" && name != "2.5.29.35" { isIncomplete = true }
        }
        guard let point = try extensions["2.5.29.28"].map(DER.init) else { return }
        (scope, names) = (try point.parts().map(\.tag), Self.names(in: point))
    }

    package var count: Int { revoked.count }

    /// Returns the time at which the certificate was revoked, or `nil` if it is not on this list.
    package func revocationTime(of certificate: Certificate) -> CalendarTime? {
        issuer.mayBe(certificate.issuer) ? revoked[certificate.serial] : nil
    }

    /// Whether the list has become valid and has not expired.
    func isCurrent(at now: CalendarTime) -> Bool { start <= now && now <= (end ?? now) }

    /// Returns whether the certificate is within this list's scope, so that its revocation would appear here.
    func covers(_ certificate: Certificate) -> Bool {
        issuer.mayBe(certificate.issuer) && !isIncomplete && !scope.contains(where: Self.partialScopes.contains)
            && !scope.contains(certificate.isAuthority ? Self.onlyLeaves : Self.onlyAuthorities)
            && (names.isEmpty || names.contains(where: certificate.distributionPoints.contains))
    }

    /// A key made of the issuer and the scope. Lists with the same key are successive versions of one CRL.
    var series: [[UInt8]] { [Array(issuer.comparableName.utf8), issuer.keyIdentifier ?? [], scope] + names }

    /// Returns the full names in a distribution point, `[0] { [0] { name… } }`, or an empty array if it has another
    /// form.
    static func names(in point: DER) -> [[UInt8]] {
        let inner = { (value: DER) in try? value.parts().first { $0.tag == DER.Tag.version } }
        return (try? inner(point).flatMap(inner)?.parts().map { Array($0.whole) }) ?? []
    }
}

extension RevocationList {
    /// Creates a CRL that is signed with ECDSA and SHA-256, and expires together with its CA.
    ///
    /// - Parameter earlier: the previous lists, whose entries are carried over.
    package static func der(
        of authority: Certificate, revoking certificates: [Certificate], after earlier: [RevocationList],
        at now: CalendarTime, sign: ([UInt8]) throws(SecurityError) -> [UInt8]
    ) throws(SecurityError) -> [UInt8] {
        typealias Tag = DER.Tag
        let revoked = Dictionary(
            earlier.flatMap { $0.revoked.map { ($0.key, $0.value) } } + certificates.map { ($0.serial, now) },
            uniquingKeysWith: min)
        let entries = revoked.sorted { $0.key.lexicographicallyPrecedes($1.key) }.flatMap {
            DER.make(Tag.sequence, DER.make(Tag.integer, $0.key), $0.value.der)
        }
        // Derive the CRL number from the entry count, which works because each new list only adds entries.
        let digits = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: (revoked.count + 1) >> $0) }.drop { $0 == 0 }
        let number = DER.make(Tag.integer, digits.first ?? 0 < 0x80 ? [] : [0], Array(digits))
        let extensions =
            CertificateDraft.authorityKeyIdentifier(signer: authority) + CertificateDraft.field(.listNumber, number)
        let body = DER.make(
            Tag.sequence, DER.make(Tag.integer, [1]), CertificateDraft.algorithm, authority.encodedSubject,
            now.adding(days: -1).der, authority.end.der, entries.isEmpty ? [] : DER.make(Tag.sequence, entries),
            DER.make(Tag.version, DER.make(Tag.sequence, extensions)))
        return DER.make(Tag.sequence, body, CertificateDraft.algorithm, DER.make(Tag.bits, [0], try sign(body)))
    }
}
