import ConclaveCore

/// What a certificate revocation list (CRL) says. Who has signed it, the TLS library decides.
///
/// Source: RFC 5280, 5.
package struct RevocationList: Sendable {
    package static let label = "X509 CRL"

    package let issuer: Issuer
    package let start: CalendarTime
    /// `nil` if it names no next update.
    package let end: CalendarTime?
    /// When each serial number was revoked.
    private var revoked: [[UInt8]: CalendarTime] = [:]
    /// The parts of its issuing distribution point, by their tags; empty for a list of all certificates.
    private var scope: [UInt8] = []
    private var names: [[UInt8]] = []
    /// Whether it has only changes, or a critical extension that is not understood.
    private var isIncomplete = false

    private static let (onlyLeaves, onlyAuthorities): (UInt8, UInt8) = (0x81, 0x82)
    /// Only some reasons; only attribute certificates.
    private static let partialScopes: [UInt8] = [0x83, 0x85]

    package init(der: [UInt8]) throws(SecurityError) {
        var fields = try DER(der[...]).parts(atLeast: 3)[0].parts()[...]
        if fields.first?.tag == DER.Tag.integer { fields.removeFirst() }
        guard fields.popFirst() != nil, let name = fields.popFirst(), let made = fields.popFirst() else {
            throw DER.malformed
        }
        func optional(_ tags: UInt8...) -> DER? { tags.contains { $0 == fields.first?.tag } ? fields.popFirst() : nil }
        start = try CalendarTime(made)
        end = try optional(DER.Tag.shortTime, DER.Tag.longTime).map(CalendarTime.init)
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

    /// `nil` if the list does not name it.
    package func revocationTime(of certificate: Certificate) -> CalendarTime? {
        issuer.mayBe(certificate.issuer) ? revoked[certificate.serial] : nil
    }

    /// Whether the list has become valid and has not expired.
    func isCurrent(at now: CalendarTime) -> Bool { start <= now && now <= (end ?? now) }

    /// Whether the list would name a certificate if that were revoked.
    func covers(_ certificate: Certificate) -> Bool {
        issuer.mayBe(certificate.issuer) && !isIncomplete && !scope.contains(where: Self.partialScopes.contains)
            && !scope.contains(certificate.isAuthority ? Self.onlyLeaves : Self.onlyAuthorities)
            && (names.isEmpty || names.contains(where: certificate.listNames.contains))
    }

    /// Lists with the same one take each other's place.
    var series: [[UInt8]] { [Array(issuer.comparableName.utf8), issuer.keyIdentifier ?? [], scope] + names }

    /// The full names of a distribution point: `[0] { [0] { name… } }`. None if it has another form.
    static func names(in point: DER) -> [[UInt8]] {
        let inner = { (value: DER) in try? value.parts().first { $0.tag == DER.Tag.version } }
        return (try? inner(point).flatMap(inner)?.parts().map { Array($0.whole) }) ?? []
    }
}

extension RevocationList {
    /// Makes a list that is valid as long as its CA, with ECDSA and SHA-256.
    ///
    /// - Parameter earlier: what it names stays revoked.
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
        // Each new list names more, so its length serves as its number.
        let digits = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: (revoked.count + 1) >> $0) }.drop { $0 == 0 }
        let number = DER.make(Tag.integer, digits.first ?? 0 < 0x80 ? [] : [0], Array(digits))
        let extensions = CertificateDraft.naming(signer: authority) + CertificateDraft.field(.listNumber, number)
        let body = DER.make(
            Tag.sequence, DER.make(Tag.integer, [1]), CertificateDraft.algorithm, authority.encodedSubject,
            now.adding(days: -1).der, authority.end.der, entries.isEmpty ? [] : DER.make(Tag.sequence, entries),
            DER.make(Tag.version, DER.make(Tag.sequence, extensions)))
        return DER.make(Tag.sequence, body, CertificateDraft.algorithm, DER.make(Tag.bits, [0], try sign(body)))
    }
}
