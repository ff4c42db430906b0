/// A verified certificate with its issuers.
package struct CertificatePath: Equatable, Sendable {
    /// The peer's own first, then each one's issuer. It goes on above the anchor as far as the trust store does.
    package let certificates: [Certificate]
    /// The index of the first one that is trusted for itself.
    package let anchorIndex: Int

    package init(_ certificates: [Certificate], anchorIndex: Int) {
        self.certificates = certificates
        self.anchorIndex = anchorIndex
    }
}

/// Why a certificate does not get in.
package struct CertificateRefusal: Error, Equatable, Sendable {
    package enum Reason: Equatable, Sendable {
        /// No CA of a trust store has signed it.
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
        /// In the words of the TLS library.
        case other(String)
    }

    package let reason: Reason
    /// The peer's certificate, or one of its issuers.
    package let culprit: Certificate

    package init(_ reason: Reason, _ culprit: Certificate) {
        self.reason = reason
        self.culprit = culprit
    }

    /// The rest of a sentence that begins with the peer's certificate.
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

/// The revocation lists of a trust store. A certificate is revoked if any list of its issuer names it, however old the list is.
package struct Revocations: Sendable {
    /// Whether the list with an index has the signature of a CA.
    package typealias SignatureCheck = @Sendable (Int, Certificate) -> Bool

    /// With their indices, by the comparable names of their issuers.
    private let lists: [String: [(offset: Int, element: RevocationList)]]
    private let isSigned: SignatureCheck

    package init(_ lists: [RevocationList], isSigned: @escaping SignatureCheck) {
        self.lists = Dictionary(grouping: lists.enumerated(), by: \.element.issuer.comparableName)
        self.isSigned = isSigned
    }

    /// The list that ends first, of those that no later one replaces.
    package var firstToEnd: RevocationList? { current.min { $0.end ?? $0.start < $1.end ?? $1.start } }

    /// Those that have ended and that no later one replaces, by the names of their issuers.
    package func expired(at now: CalendarTime) -> [RevocationList] {
        current.filter { $0.end ?? now < now }.sorted { $0.issuer.name < $1.issuer.name }
    }

    /// The next list to become valid in each series that has no current list, sorted by their starts.
    package func notYetValid(at now: CalendarTime) -> [RevocationList] {
        let next = allSeries.compactMap { series -> RevocationList? in
            if series.contains(where: { $0.isCurrent(at: now) }) { return nil }
            return series.filter { now < $0.start }.min { $0.start < $1.start }
        }
        return next.sorted { ($0.start, $0.issuer.name) < ($1.start, $1.issuer.name) }
    }

    /// Whether a list with this issuer's name is current.
    package func hasList(named name: String, at now: CalendarTime) -> Bool {
        lists[name, default: []].contains { $0.element.isCurrent(at: now) }
    }

    package func hasList(of authority: Certificate) -> Bool { !lists(of: authority.asIssuer, authority).isEmpty }

    /// Only what a list says for certain.
    package func revocation(in path: CertificatePath) -> CertificateRefusal? {
        path.certificates.enumerated().first { index, certificate in
            lists(about: index, in: path).contains { $0.revocationTime(of: certificate) != nil }
        }.map { CertificateRefusal(.revoked, $0.element) }
    }

    /// Also refuses what cannot be checked. Each certificate below the anchor needs a list, as in Java. The others are checked
    /// if there is one.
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

    /// - Parameter authority: `nil` above the trust store, where only the name can be compared.
    private func lists(of issuer: Issuer, _ authority: Certificate?) -> [RevocationList] {
        lists[issuer.comparableName, default: []].filter { index, list in
            list.issuer.mayBe(issuer) && authority.map { isSigned(index, $0) } ?? true
        }.map(\.element)
    }

    private var allSeries: [[RevocationList]] {
        Array(Dictionary(grouping: lists.values.joined().map(\.element), by: \.series).values)
    }

    /// The last of each series, if that ever ends.
    private var current: [RevocationList] {
        allSeries.compactMap { series in
            series.contains { $0.end == nil } ? nil : series.max { $0.end ?? $0.start < $1.end ?? $1.start }
        }
    }
}
