import ConclaveIdentity

/// The expiry date of a certificate, CA or revocation list that TLS depends on.
package struct TLSDeadline: Equatable, Sendable {
    package enum Kind: String, CaseIterable, Sendable { case certificate, authority, crl }

    package let kind: Kind
    /// Describes what expires, worded as the subject of a warning.
    package let what: String
    package let end: CalendarTime
    /// The time from which the approaching expiry should cause a warning.
    package let warningStart: CalendarTime

    /// Returns the earliest expiry of each kind.
    package static func all(in context: TLSContext) -> [TLSDeadline] {
        let (settings, trustFile) = (context.settings, context.settings.trustStore?.path ?? "")
        var deadlines: [TLSDeadline] = []
        if let own = context.certificate {
            let what = "the certificate in \(settings.ownFile)"
            deadlines.append(
                .init(kind: .certificate, what: what, end: own.end, warningStart: own.end.adding(days: -14)))
        }
        // If the trust store has several certificates of one CA, that CA has been renewed, so use the latest expiry.
        let trusted = Dictionary(grouping: context.trust.certificates, by: \.asIssuer).values.compactMap {
            $0.max { $0.end < $1.end }
        }
        let authorities = trusted.map { ($0, trustFile) } + (context.own?.issuers ?? []).map { ($0, settings.ownFile) }
        let others = authorities.filter { $0.0 != context.certificate }
        if let (first, file) = others.min(by: { ($0.0.end, $0.0.subject) < ($1.0.end, $1.0.subject) }) {
            deadlines.append(.init(.authority, "the CA \(first.owner) in \(file)", first.start, first.end, days: 30))
        }
        if let list = context.trust.requiredLists?.firstToEnd, let end = list.end {
            deadlines.append(.init(.crl, "the CRL of \(list.issuer.name) in \(trustFile)", list.start, end, days: 14))
        }
        return deadlines
    }
}

extension TLSDeadline {
    /// Warns `days` before the expiry, but never before the last quarter of the validity period. Otherwise items that
    /// are renewed every few days would always cause a warning.
    private init(_ kind: Kind, _ what: String, _ start: CalendarTime, _ end: CalendarTime, days: Int) {
        let lastQuarter = end.adding(seconds: (start.seconds - end.seconds) / 4)
        self.init(kind: kind, what: what, end: end, warningStart: max(end.adding(days: -days), lastQuarter))
    }
}
