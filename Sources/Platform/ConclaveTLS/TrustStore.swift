import CConclaveSecurity
import ConclaveIdentity
import ConclaveSystem
import Synchronization

/// Verifies certificates: the peer's in new and resumed sessions, those accepted on another port, and this side's own.
///
/// OpenSSL checks signatures, dates, key usage and host names, and ``Revocations`` checks the revocation lists. The
/// type is thread-safe.
package final class TrustStore: Sendable {
    /// The trusted certificates. The list is empty if the system's trust store is used.
    package let certificates: [Certificate]
    /// The revocation lists, or `nil` if there are none. A certificate that they name is always refused.
    package let revocations: Revocations?
    /// The same lists if the settings demand a current list from each CA, and otherwise `nil`.
    let requiredLists: Revocations?
    let remark: String?
    let objects: [OpenSSLObject]
    /// The revocation lists in use, each in DER with the normalised name of its issuer.
    let encodedLists: [(issuer: String, der: [UInt8])]
    private let name: String
    private let library: OpenSSL
    /// The OpenSSL stores to try in order. The first has all certificates. CAs that share a name are also spread over
    /// further stores, because without key identifiers OpenSSL tries only the first CA of each name.
    private let stores: [OpenSSLObject]
    /// The intermediate CAs that peers have sent, keyed by the issuer of the peer's certificate. They are cached
    /// because a resumed session provides only the peer's leaf certificate.
    private let sentIssuers = Mutex<[Issuer: [Certificate]]>([:])

    private static let (sameNameLimit, issuerLimit) = (16, 4_096)

    /// Reads the file. Blocks.
    ///
    /// - Parameter older: revocation lists to use in addition to those in the file.
    init(_ settings: TLSSettings, keeping older: [[UInt8]] = [], _ library: OpenSSL) throws(SecurityError) {
        let content = try settings.trustStore.map { file throws(SecurityError) in try KeyStore(file, library) }
        let (name, trusted) = (settings.trustStore?.path ?? "the system's store", content?.trusted ?? [])
        guard content == nil || !trusted.isEmpty else { throw SecurityError("\(name) has no certificate") }
        (self.name, self.library, remark) = (name, library, content?.remark)
        do { objects = try trusted.map(library.certificate) } catch { throw SecurityError("\(name): \(error)") }
        let own = content?.lists ?? []
        let encoded = own + older.filter { !own.contains($0) }
        if settings.requiresCurrentLists, encoded.isEmpty {
            throw SecurityError("\(settings.keyPrefix)crl=true, but \(name) has no revocation list in PEM")
        }
        // The guard reports a list that cannot be parsed. Skipping it would admit the certificates that it revokes.
        let lists = encoded.compactMap { try? RevocationList(der: $0) }
        guard lists.count == encoded.count, let signatures = CRLSignatures(encoded, library) else {
            throw SecurityError("\(name): a revocation list in it cannot be read")
        }
        revocations = lists.isEmpty ? nil : Revocations(lists, isSigned: signatures.isList)
        requiredLists = settings.requiresCurrentLists ? revocations : nil
        encodedLists = zip(lists, encoded).map { ($0.issuer.comparableName, $1) }
        // A certificate that OpenSSL can parse but `Certificate` cannot is still trusted, but its expiry is not
        // monitored.
        let known = zip(trusted, objects).compactMap { der, object in (try? Certificate(der: der)).map { ($0, object) }
        }
        certificates = known.map(\.0)
        let namesakes = Dictionary(grouping: known, by: \.0.asIssuer.comparableName).values.filter { $0.count > 1 }
        let rounds = (0..<min(namesakes.map(\.count).max() ?? 0, Self.sameNameLimit)).map { round in
            namesakes.compactMap { $0.dropFirst(round).first?.1 }
        }
        stores = try ([objects] + rounds).map { objects throws(SecurityError) in
            try Self.store(of: objects, name, library)
        }
    }

    /// Verifies a certificate chain that another trust store has accepted.
    package func verify(_ path: CertificatePath, as use: Certificate.Use) -> Result<CertificatePath, CertificateRefusal>
    {
        // Parsing should not fail, because OpenSSL has parsed these certificates before.
        verify(path.certificates[0], path.certificates.compactMap { try? library.certificate($0.der) }, as: use)
    }

    /// Verifies a chain of OpenSSL certificates that starts with the leaf.
    func verify(
        _ leaf: Certificate, _ chain: [OpenSSLObject], as use: Certificate.Use
    ) -> Result<CertificatePath, CertificateRefusal> {
        let stack = library.OPENSSL_sk_new_null()
        defer {
            library.OPENSSL_sk_free(stack)
            withExtendedLifetime(chain) {}
        }
        for certificate in chain { _ = certificate.use { library.OPENSSL_sk_push(stack, $0) } }
        return verify(leaf, library.OPENSSL_sk_value(stack, 0), sentWith: stack, as: use, parameters: nil)
    }

    /// - Parameter parameters: a connection's OpenSSL verification parameters, which include the expected host name.
    func verify(
        _ leaf: Certificate, _ object: OpaquePointer?, sentWith others: OpaquePointer?, as use: Certificate.Use,
        parameters: OpaquePointer?
    ) -> Result<CertificatePath, CertificateRefusal> {
        let foreign = CertificateRefusal(.foreign(store: name), leaf)
        var refusal = foreign
        for store in stores {
            guard let check = OpenSSLObject(library.X509_STORE_CTX_new(), library.X509_STORE_CTX_free) else { break }
            let result = check.use { check -> Result<CertificatePath, CertificateRefusal> in
                let trustIntermediates: UInt = 0x80000
                guard store.use({ library.X509_STORE_CTX_init(check, $0, object, others) }) == 1,
                    library.X509_STORE_CTX_set_default(check, use == .client ? "ssl_client" : "ssl_server") == 1,
                    parameters == nil
                        || library.X509_VERIFY_PARAM_set1(library.X509_STORE_CTX_get0_param(check), parameters) == 1
                else { return .failure(CertificateRefusal(.other(library.takeReasons()), leaf)) }
                library.X509_STORE_CTX_set_flags(check, trustIntermediates)
                guard library.X509_verify_cert(check) == 1 else { return .failure(self.refusal(check, leaf, use)) }
                guard leaf.allows(use) else { return .failure(CertificateRefusal(.wrongUse(use), leaf)) }
                return checkRevocation(library.X509_STORE_CTX_get0_chain(check), of: leaf)
            }
            // Clear OpenSSL's error queue, so that a signature mismatch from this attempt is not reported as the cause
            // of a later failure.
            library.ERR_clear_error()
            guard case .failure(let found) = result else { return result }
            if refusal == foreign { refusal = found }
            if case .revoked = found.reason { return result }
        }
        return .failure(refusal)
    }

    /// Verifies the peer's certificate for a resumed session, which OpenSSL does not verify again.
    func verify(resumed leaf: Certificate, as use: Certificate.Use) -> Result<CertificatePath, CertificateRefusal> {
        let chain = [leaf] + sentIssuers.withLock { $0[leaf.issuer] ?? [] }
        return verify(CertificatePath(chain, anchorIndex: 0), as: use)
    }

    private func checkRevocation(_ stack: OpaquePointer?, of leaf: Certificate) -> Result<
        CertificatePath, CertificateRefusal
    > {
        var chain = [leaf]
        for index in (0..<max(0, library.OPENSSL_sk_num(stack))).dropFirst() {
            let der = library.encode(library.OPENSSL_sk_value(stack, index), library.i2d_X509)
            do { chain.append(try certificates.first { $0.der == der } ?? Certificate(der: der)) } catch {
                if revocations != nil { return .failure(CertificateRefusal(.other("its CA cannot be read"), leaf)) }
            }
        }
        let anchor = chain.firstIndex(where: certificates.contains) ?? chain.count - 1
        let above = chain[chain.count - 1].chain(among: certificates).dropFirst()
        let path = CertificatePath(chain + above, anchorIndex: anchor)
        let refusal =
            if let requiredLists {
                requiredLists.objection(to: path, at: CalendarTime(SystemClock.wallTime()))
            } else {
                revocations?.revocation(in: path)
            }
        if let refusal { return .failure(refusal) }
        let sent = chain.prefix(anchor).dropFirst()
        sentIssuers.withLock { issuers in
            guard !sent.isEmpty, issuers.count < Self.issuerLimit else { return }
            let others = issuers[leaf.issuer, default: []].filter { !sent.contains($0) }
            issuers[leaf.issuer] = Array(sent) + others.prefix(Self.sameNameLimit)
        }
        return .success(path)
    }

    /// Translates OpenSSL's verification error. The numbers are its `X509_V_ERR_…` codes.
    private func refusal(_ check: OpaquePointer, _ leaf: Certificate, _ use: Certificate.Use) -> CertificateRefusal {
        let der = library.encode(library.X509_STORE_CTX_get_current_cert(check), library.i2d_X509)
        // The failing certificate only makes the message more precise, so fall back to the leaf if it cannot be parsed.
        let culprit = (try? Certificate(der: der)) ?? leaf
        return switch library.X509_STORE_CTX_get_error(check) {
        case 2, 7, 18...21: CertificateRefusal(.foreign(store: name), leaf)
        case 9: CertificateRefusal(.notYetValid, culprit)
        case 10: CertificateRefusal(.expired, culprit)
        case 26: CertificateRefusal(.wrongUse(use), culprit)
        case 62, 64: CertificateRefusal(.wrongHost, leaf)
        case let code:
            CertificateRefusal(.other(String(library: library.X509_verify_cert_error_string(Int(code)))), culprit)
        }
    }

    /// Creates an OpenSSL store that trusts these certificates, or the system's CAs if the list is empty.
    private static func store(of certificates: [OpenSSLObject], _ name: String, _ library: OpenSSL)
        throws(SecurityError)
        -> OpenSSLObject
    {
        guard let store = OpenSSLObject(library.X509_STORE_new(), library.X509_STORE_free) else {
            throw SecurityError("\(name): \(library.takeReasons())")
        }
        if certificates.isEmpty { try library.check(store.use { library.X509_STORE_set_default_paths($0) }, name) }
        for certificate in certificates {
            try library.check(store.use { store in certificate.use { library.X509_STORE_add_cert(store, $0) } }, name)
        }
        return store
    }
}
