import ConclaveIdentity

/// Something in keys, lists or settings that can be loaded and keeps the right ones out.
package struct TLSFlaw: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        case notYetValid, expired
        case wrongUse(Certificate.Use)
        case wrongHost, untrusted, noHandshake
        case listExpired(issuer: String)
        /// Worth a warning, and no reason to keep older files.
        case remark
    }

    package let kind: Kind
    package let description: String

    /// All that a context has at a time.
    package static func all(in context: TLSContext, at now: CalendarTime) -> [TLSFlaw] {
        var survey = Survey(context: context, settings: context.settings, now: now)
        if let own = context.own {
            survey.checkDatesAndUses(of: own.certificate)
            if context.settings.uses.contains(.server) { survey.tryHandshake() }
            if let hosts = context.settings.peersExpect { survey.judgeAsPeersDo(own, hosts) }
        }
        survey.checkTrust()
        return survey.flaws
    }
}

private struct Survey {
    let context: TLSContext
    let settings: TLSSettings
    let now: CalendarTime
    var flaws: [TLSFlaw] = []

    private var own: String { "the certificate in \(settings.ownFile)" }

    private mutating func add(_ kind: TLSFlaw.Kind, _ text: String) {
        flaws.append(TLSFlaw(kind: kind, description: text))
    }

    mutating func checkDatesAndUses(of certificate: Certificate) {
        if now < certificate.start { add(.notYetValid, "\(own) is not valid before \(certificate.start)") }
        if certificate.end < now { add(.expired, "\(own) expired on \(certificate.end)") }
        for use in settings.uses where !certificate.allows(use) {
            let isDialling = use == .client && settings.peersExpect != nil
            let advice = isDialling ? "; conclave.ssl.quorum.clientKeyStore.location names another for that" : ""
            add(.wrongUse(use), "\(own) is not for use as a \(use) (extended key usage)\(advice)")
        }
    }

    /// Finds keys that fit none of the suites, and kinds of keys that TLS does not use any more.
    mutating func tryHandshake() {
        do throws(SecurityError) {
            let client = try TLSEngine(context, .dialling(host: "localhost", port: 0), trust: nil)
            let server = try TLSEngine(context, .accepting, trust: nil)
            var (hello, answer) = ([UInt8](), [UInt8]())
            _ = try client.shake(Span(), records: &hello)
            _ = try server.shake(hello.span, records: &answer)
        } catch {
            add(.noHandshake, "\(own) fits no allowed version and cipher suite, so nobody gets in: \(error)")
        }
    }

    mutating func judgeAsPeersDo(_ key: OwnKey, _ hosts: [String]) {
        if !hosts.isEmpty, !hosts.contains(where: { context.library.isCertificate(key.chain[0], for: $0) }) {
            let listed = hosts.joined(separator: " or ")
            add(.wrongHost, "\(own) is for \(key.certificate.names), but the other servers expect \(listed)")
        }
        guard let use = settings.uses.first(where: key.certificate.allows), key.certificate.isValid(at: now),
            case .failure(let refusal) = context.trust.verify(key.certificate, key.chain, as: use)
        else { return }
        // A list that revokes this server has to count all the same.
        let kind = refusal.reason == .revoked ? TLSFlaw.Kind.remark : .untrusted
        if case .listExpired = refusal.reason { return }
        add(kind, "\(own) \(refusal.predicate(of: key.certificate)); servers with the same trust store refuse it")
    }

    mutating func checkTrust() {
        let (trust, path) = (context.trust, settings.trustStore?.path ?? "")
        if let remark = trust.remark { add(.remark, remark) }
        if !context.unknownSuites.isEmpty {
            let suites = context.unknownSuites.joined(separator: ", ")
            add(.remark, "\(settings.keyPrefix)ciphersuites: this OpenSSL lacks \(suites); the others count")
        }
        guard let revocations = trust.revocations else { return }
        for list in revocations.expired(at: now) {
            let name = list.issuer.name
            add(
                .listExpired(issuer: name),
                "the CRL of \(name) in \(path) has expired: no certificate of that CA gets in")
        }
        let issuers = trust.certificates.filter { certificate in
            certificate.isAuthority
                && !trust.certificates.contains { $0 != certificate && $0.issuer.mayBe(certificate.asIssuer) }
        }
        if let bare = issuers.first(where: { !revocations.hasList(of: $0) }) {
            add(.remark, "\(path) has no CRL of \(bare.subject): no certificate of that CA gets in")
        }
    }
}
