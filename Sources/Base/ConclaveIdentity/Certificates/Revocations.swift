/// A verified certificate with its issuers.
package struct CertificatePath: Equatable, Sendable {
    /// The chain, starting with the peer's certificate. It continues past the trust anchor if the trust store has
    /// further issuers.
    package let certificates: [Certificate]
    /// The index of the trust anchor, which is the first certificate in the chain that is trusted directly.
    package let anchorIndex: Int

    package init(_ certificates: [Certificate], anchorIndex: Int) {
        self.certificates = certificates
        self.anchorIndex = anchorIndex
    }
}

/// The reason why a peer's certificate is rejected.
package struct CertificateRefusal: Error, Equatable, Sendable {
    package enum Reason: Equatable, Sendable {
        /// The certificate is not signed by any CA in the named trust store.
        case foreign(store: String)
        case notYetValid
        case expired
        case wrongHost
        case wrongUse(Certificate.Use)
        case revoked
        case noList
        case listExpired(CalendarTime)
        case listNotYetValid(CalendarTime)
        /// The key usage of the CA does not allow it to sign revocation lists.
        case listNotAllowed
        /// Any other reason, with the TLS library's message.
        case other(String)
    }

    package let reason: Reason
    /// The certificate at fault, which is either the peer's certificate or one of its issuers.
    package let culprit: Certificate

    package init(_ reason: Reason, _ culprit: Certificate) {
        self.reason = reason
        self.culprit = culprit
    }

    /// Returns the text that completes an error message whose subject is the peer's certificate, such as "expired on
    /// …".
    package func predicate(of leaf: Certificate) -> String {
        let which = culprit == leaf ? "" : "has a CA (\(culprit.owner)) that "
        return switch reason {
        case .foreign(let store): "is not signed by a CA in \(store); its issuer is \(leaf.issuer.name)"
        case .notYetValid: "\(which)is not valid before \(culprit.start)"
        case .expired: "\(which)expired on \(culprit.end)"
        case .wrongHost: "is for \(leaf.names)"
        case .wrongUse(let use): "\(which)is not for use as a \(use): its key usage or extended key usage forbids that"
        case .revoked: "\(which)is refused: certificate revoked"
        case .noList:
            "cannot be checked: the trust store has no CRL of \(culprit.issuer.name) that covers it and has that CA's signature"
        case .listExpired(let end): "cannot be checked: the CRL of \(culprit.issuer.name) expired on \(end)"
        case .listNotYetValid(let start):
            "cannot be checked: the CRL of \(culprit.issuer.name) is not valid before \(start)"
        case .listNotAllowed: "cannot be checked: the key usage of \(culprit.issuer.name) lacks cRLSign"
        case .other(let text): "\(which)is refused: \(text)"
        }
    }
}

/// The revocation lists of a trust store. A certificate is revoked if any list of its issuer names it, however old the
/// list is.
package struct Revocations: Sendable {
    /// A function that returns whether the revocation list at an index was signed by the given CA.
    package typealias SignatureCheck = @Sendable (Int, Certificate) -> Bool

    /// The lists and their original indices, grouped by normalised issuer name.
    private let lists: [String: [(offset: Int, element: RevocationList)]]
    private let isSigned: SignatureCheck

    package init(_ lists: [RevocationList], isSigned: @escaping SignatureCheck) {
        self.lists = Dictionary(grouping: lists.enumerated(), by: \.element.issuer.comparableName)
        self.isSigned = isSigned
    }

    /// The list that expires first, ignoring lists that a newer version replaces.
    package var firstToEnd: RevocationList? { current.min { $0.end ?? $0.start < $1.end ?? $1.start } }

    /// Returns the expired lists that no newer version replaces, sorted by issuer name.
    package func expired(at now: CalendarTime) -> [RevocationList] {
        current.filter { $0.end ?? now < now }.sorted { $0.issuer.name < $1.issuer.name }
    }

    /// For each CRL that has no currently valid version, returns the version that becomes valid next. The result is
    /// sorted by start time.
    package func notYetValid(at now: CalendarTime) -> [RevocationList] {
        let next = allSeries.compactMap { series -> RevocationList? in
            if series.contains(where: { $0.isCurrent(at: now) }) { return nil }
            return series.filter { now < $0.start }.min { $0.start < $1.start }
        }
        return next.sorted { ($0.start, $0.issuer.name) < ($1.start, $1.issuer.name) }
    }

    /// Returns whether the issuer with this normalised name has a currently valid list.
    package func hasList(named name: String, at now: CalendarTime) -> Bool {
        lists[name, default: []].contains { $0.element.isCurrent(at: now) }
    }

    package func hasList(of authority: Certificate) -> Bool { !lists(of: authority.asIssuer, authority).isEmpty }

    /// Returns a refusal only if a certificate in the path is actually listed as revoked. Missing or expired lists are
    /// no reason to refuse.
    package func revocation(in path: CertificatePath) -> CertificateRefusal? {
        path.certificates.enumerated().first { index, certificate in
            lists(about: index, in: path).contains { $0.revocationTime(of: certificate) != nil }
        }.map { CertificateRefusal(.revoked, $0.element) }
    }

    /// Returns a refusal if a certificate in the path is revoked or its status cannot be checked. As in Java, each
    /// certificate below the trust anchor needs a valid list. The remaining certificates are checked only if a list
    /// covers them.
    package func objection(to path: CertificatePath, at now: CalendarTime) -> CertificateRefusal? {
        if let revocation = revocation(in: path) { return revocation }
        for (index, certificate) in path.certificates.enumerated() {
            let covering = lists(about: index, in: path).filter { $0.covers(certificate) }
            guard !covering.isEmpty else {
                if index < path.anchorIndex { return CertificateRefusal(.noList, certificate) }
                continue
            }
            if signer(of: index, in: path)?.maySignLists == false {
                return CertificateRefusal(.listNotAllowed, certificate)
            }
            if covering.contains(where: { $0.isCurrent(at: now) }) { continue }
            if let start = covering.map(\.start).filter({ now < $0 }).min() {
                return CertificateRefusal(.listNotYetValid(start), certificate)
            }
            return CertificateRefusal(.listExpired(covering.compactMap(\.end).max() ?? now), certificate)
        }
        return nil
    }

    private func lists(about index: Int, in path: CertificatePath) -> [RevocationList] {
        lists(of: path.certificates[index].issuer, signer(of: index, in: path))
    }

    /// The CA that has signed the certificate at an index, if the path includes that CA.
    private func signer(of index: Int, in path: CertificatePath) -> Certificate? {
        let certificate = path.certificates[index]
        let isRoot = certificate.issuer.mayBe(certificate.asIssuer)
        return path.certificates.dropFirst(index + 1).first ?? (isRoot ? certificate : nil)
    }

    /// Returns the lists from `issuer` that `authority` has signed. If the CA's certificate is not in the trust store,
    /// `authority` is `nil` and the signature is not checked.
    private func lists(of issuer: Issuer, _ authority: Certificate?) -> [RevocationList] {
        lists[issuer.comparableName, default: []].filter { index, list in
            list.issuer.mayBe(issuer) && authority.map { isSigned(index, $0) } ?? true
        }.map(\.element)
    }

    private var allSeries: [[RevocationList]] {
        Array(Dictionary(grouping: lists.values.joined().map(\.element), by: \.series).values)
    }

    /// The version of each CRL that expires last. A CRL is omitted if one of its versions never expires.
    private var current: [RevocationList] {
        allSeries.compactMap { series in
            series.contains { $0.end == nil } ? nil : series.max { $0.end ?? $0.start < $1.end ?? $1.start }
        }
    }
}
