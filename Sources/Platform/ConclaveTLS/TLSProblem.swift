import ConclaveCore
import ConclaveIdentity

/// A problem in keys, revocation lists or settings that does not prevent loading them, but makes legitimate connections
/// fail.
package struct TLSProblem: Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Equatable, Sendable {
        case notYetValid, expired
        case wrongUse(Certificate.Use)
        case wrongHost, untrusted, noHandshake, noChain
        /// The CA with this normalised name has no usable, current revocation list.
        case noList(issuer: String)
        /// A problem that deserves a warning but does not prevent a reload.
        case remark
    }

    package let kind: Kind
    package let description: String

    /// Whether this flaw would reject a peer that the `old` context accepts. `flaws` are the old context's flaws.
    func isWorse(than old: TLSContext, _ flaws: [TLSProblem], at now: CalendarTime) -> Bool {
        if case .noList(let issuer) = kind, old.trust.requiredLists?.hasList(named: issuer, at: now) != true {
            return false
        }
        return kind != .remark && !flaws.contains { $0.kind == kind }
    }

    /// Finds what a new certificate lacks compared with the one it replaces: its intermediate CA or some host names.
    /// Only the comparison reveals this, because a server does not know which CAs and host names its clients use.
    static func losses(from old: TLSContext, to new: TLSContext) -> [TLSProblem] {
        guard let before = old.own, let own = new.own else { return [] }
        let (certificate, what) = (own.certificate, "the certificate in \(new.settings.ownFile)")
        var flaws: [TLSProblem] = []
        if own.issuers.isEmpty, let issuer = before.issuers.first, certificate.issuer.mayBe(issuer.asIssuer),
            !issuer.issuer.mayBe(issuer.asIssuer)
        {
            flaws.append(
                TLSProblem(
                    kind: .noChain, description: "\(what) comes without the certificate of its CA \(issuer.subject)"))
        }
        let lost = before.certificate.hosts.filter { !new.library.isCertificate(own.chain[0], for: $0) }
        if !lost.isEmpty, new.settings.uses.contains(.server) {
            let hosts = lost.prefix(10).joined(separator: ", ")
            flaws.append(TLSProblem(kind: .remark, description: "\(what) is no longer for \(hosts)"))
        }
        return flaws
    }

    /// Returns all flaws that a context has at the given time.
    package static func all(in context: TLSContext, at now: CalendarTime) -> [TLSProblem] {
        var finder = TLSProblemFinder(context: context, settings: context.settings, now: now)
        if let own = context.own {
            finder.checkDatesAndUses(of: own.certificate)
            if context.settings.uses.contains(.server) { finder.tryHandshake() }
            if let hosts = context.settings.hostsExpectedByPeers { finder.verifyAsPeersDo(own, hosts) }
        }
        finder.checkTrust()
        return finder.flaws
    }
}

private struct TLSProblemFinder {
    let context: TLSContext
    let settings: TLSSettings
    let now: CalendarTime
    var flaws: [TLSProblem] = []

    private var own: String { "the certificate in \(settings.ownFile)" }

    private mutating func add(_ kind: TLSProblem.Kind, _ text: String) {
        flaws.append(TLSProblem(kind: kind, description: text))
    }

    mutating func checkDatesAndUses(of certificate: Certificate) {
        if now < certificate.start { add(.notYetValid, "\(own) is not valid before \(certificate.start)") }
        if certificate.end < now { add(.expired, "\(own) expired on \(certificate.end)") }
        for use in settings.uses where !certificate.allows(use) {
            let isDialling = use == .client && settings.hostsExpectedByPeers != nil
            let advice =
                isDialling ? "; conclave.ssl.quorum.clientKeyStore.location can name a separate client certificate" : ""
            add(.wrongUse(use), "\(own) is not for use as a \(use) (extended key usage)\(advice)")
        }
    }

    /// Starts a handshake of the context with itself, to detect a key that fits no cipher suite or is of an obsolete
    /// type.
    mutating func tryHandshake() {
        do throws(SecurityError) {
            let client = try TLSEngine(context, .dialling(host: "localhost", port: 0), trust: nil)
            let server = try TLSEngine(context, .accepting, trust: nil)
            var (hello, answer) = ([UInt8](), [UInt8]())
            _ = try client.continueHandshake(Span(), records: &hello)
            _ = try server.continueHandshake(hello.span, records: &answer)
        } catch {
            add(.noHandshake, "\(own) fits no allowed version and cipher suite, so every handshake fails: \(error)")
        }
    }

    mutating func verifyAsPeersDo(_ key: LocalKey, _ hosts: [String]) {
        if !hosts.isEmpty, !hosts.contains(where: { context.library.isCertificate(key.chain[0], for: $0) }) {
            let listed = hosts.joined(separator: " or ")
            add(.wrongHost, "\(own) is for \(key.certificate.names), but the other servers expect \(listed)")
        }
        guard let use = settings.uses.first(where: key.certificate.allows),
            case .failure(let refusal) = context.trust.verify(key.certificate, key.chain, as: use)
        else { return }
        // Revocation of this server's own certificate is only a remark, so that the new revocation list is still
        // loaded.
        let kind = refusal.reason == .revoked ? TLSProblem.Kind.remark : .untrusted
        if case .listExpired = refusal.reason { return }
        if case .listNotYetValid = refusal.reason { return }
        if refusal.culprit == key.certificate, refusal.reason == .expired || refusal.reason == .notYetValid { return }
        add(kind, "\(own) \(refusal.predicate(of: key.certificate)); servers with the same trust store refuse it")
    }

    mutating func checkTrust() {
        let (trust, path) = (context.trust, settings.trustStore?.path ?? "")
        if let remark = trust.remark { add(.remark, remark) }
        if !context.unknownSuites.isEmpty {
            let suites = context.unknownSuites.joined(separator: ", ")
            add(.remark, "\(settings.keyPrefix)ciphersuites: this OpenSSL lacks \(suites); the other suites are used")
        }
        guard let revocations = trust.requiredLists else { return }
        for list in revocations.expired(at: now) {
            let name = list.issuer.name
            add(
                .noList(issuer: list.issuer.comparableName),
                "the CRL of \(name) in \(path) has expired: all certificates of that CA are refused")
        }
        for list in revocations.notYetValid(at: now) {
            add(
                .noList(issuer: list.issuer.comparableName),
                "the CRL of \(list.issuer.name) in \(path) is not valid before \(list.start): "
                    + "until then all certificates of that CA are refused")
        }
        for signer in trust.certificates where !signer.maySignLists && revocations.hasList(of: signer) {
            add(
                .noList(issuer: signer.asIssuer.comparableName),
                "the key usage of \(signer.subject) in \(path) lacks cRLSign: all certificates of that CA are refused")
        }
        let issuers = trust.certificates.filter { certificate in
            certificate.isAuthority
                && !trust.certificates.contains { $0 != certificate && $0.issuer.mayBe(certificate.asIssuer) }
        }
        for bare in issuers.filter({ !revocations.hasList(of: $0) }).prefix(10) {
            add(
                .noList(issuer: bare.asIssuer.comparableName),
                "\(path) has no CRL with the signature of \(bare.subject): all certificates of that CA are refused")
        }
    }
}
