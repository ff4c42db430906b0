import ConclaveIdentity
import ConclaveSystem

/// The private key with which this side authenticates itself, and the certificates that it sends to the peer.
struct LocalKey: Sendable {
    let key: OpenSSLObject
    let certificate: Certificate
    /// The certificates to send, starting with the key's own certificate.
    let chain: [OpenSSLObject]
    /// The parsed certificates of the CAs in the chain, starting with the direct issuer.
    let issuers: [Certificate]

    /// Reads the files. Blocks. If there are several keys, chooses the first whose certificate is currently valid and
    /// allows `uses`, or else the first readable key.
    init(
        _ file: StoreFile, certificateFile: String? = nil, for uses: [Certificate.Use] = [], _ library: OpenSSL
    ) throws(SecurityError) {
        let store = try KeyStore(file, library)
        var entries = store.entries
        if let certificateFile {
            let certificates = try KeyStore(StoreFile(certificateFile), library).trusted
            guard !certificates.isEmpty else { throw SecurityError("\(certificateFile) has no certificate") }
            entries = entries.map { KeyStore.Entry(key: $0.key, certificates: certificates) }
        }
        let now = CalendarTime(SystemClock.wallTime())
        let results = entries.map { entry in
            Result { () throws(SecurityError) in try LocalKey(entry, in: store, path: file.path, at: now, library) }
        }
        guard let first = results.first else { throw SecurityError("\(file.path) has no private key") }
        // Skip unreadable keys. If no key is readable, the first key's error is thrown below.
        let keys = results.compactMap { try? $0.get() }
        let fitting = keys.first { $0.certificate.isValid(at: now) && uses.allSatisfy($0.certificate.allows) }
        if let key = fitting ?? keys.first { self = key } else { self = try first.get() }
    }

    private init(_ entry: KeyStore.Entry, in store: KeyStore, path: String, at now: CalendarTime, _ library: OpenSSL)
        throws(SecurityError)
    {
        var objects: [[UInt8]: OpenSSLObject] = [:]
        let key: OpenSSLObject
        do throws(SecurityError) {
            key = try entry.key.get()
            for der in entry.certificates { objects[der] = try library.certificate(der) }
        } catch {
            throw store.naming(error)
        }
        guard !objects.isEmpty else { throw SecurityError("\(path) has no certificate") }
        // A key has several certificates if it was reused for a renewal. Prefer one that is currently valid.
        let fitting = entry.certificates.filter { objects[$0].map { library.isKey(key, of: $0) } == true }
        guard let own = fitting.first(where: { (try? Certificate(der: $0))?.isValid(at: now) == true }) ?? fitting.first
        else { throw SecurityError("the private key in \(path) does not belong to its certificate") }
        do { certificate = try Certificate(der: own) } catch {
            throw SecurityError("the certificate of \(path): \(error)")
        }
        let rest = entry.certificates.filter { !fitting.contains($0) }
        // A certificate that OpenSSL can parse but `Certificate` cannot is still sent in the chain, but its expiry is
        // not monitored.
        let others = rest.compactMap { try? Certificate(der: $0) }
        self.key = key
        issuers = Array(certificate.chain(among: others).dropFirst())
        chain = ([own] + (entry.areChain ? rest : issuers.map(\.der))).compactMap { objects[$0] }
    }
}
