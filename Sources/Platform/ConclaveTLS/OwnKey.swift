import ConclaveIdentity
import ConclaveSystem

/// The key with which one side proves who it is, and the certificates that it sends.
struct OwnKey: Sendable {
    let key: Owned
    let certificate: Certificate
    /// Its own certificate first.
    let chain: [Owned]
    /// What the others say.
    let issuers: [Certificate]

    /// Reads the files. Of several keys the first counts that is valid now for these uses, or else the first. Blocks.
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
            Result { () throws(SecurityError) in try OwnKey(entry, in: store, path: file.path, at: now, library) }
        }
        guard let first = results.first else { throw SecurityError("\(file.path) has no private key") }
        // The first one's error is told if none opens.
        let keys = results.compactMap { try? $0.get() }
        let fitting = keys.first { $0.certificate.isValid(at: now) && uses.allSatisfy($0.certificate.allows) }
        if let key = fitting ?? keys.first { self = key } else { self = try first.get() }
    }

    private init(_ entry: KeyStore.Entry, in store: KeyStore, path: String, at now: CalendarTime, _ library: OpenSSL)
        throws(SecurityError)
    {
        var objects: [[UInt8]: Owned] = [:]
        let key: Owned
        do throws(SecurityError) {
            key = try entry.key.get()
            for der in entry.certificates { objects[der] = try library.certificate(der) }
        } catch {
            throw store.naming(error)
        }
        guard !objects.isEmpty else { throw SecurityError("\(path) has no certificate") }
        // A key that was kept at a renewal has several.
        let fitting = entry.certificates.filter { objects[$0].map { library.isKey(key, of: $0) } == true }
        guard let own = fitting.first(where: { (try? Certificate(der: $0))?.isValid(at: now) == true }) ?? fitting.first
        else { throw SecurityError("the private key in \(path) does not belong to its certificate") }
        do { certificate = try Certificate(der: own) } catch {
            throw SecurityError("the certificate of \(path): \(error)")
        }
        let rest = entry.certificates.filter { !fitting.contains($0) }
        // One that only the library can read is sent, and not watched.
        let others = rest.compactMap { try? Certificate(der: $0) }
        self.key = key
        issuers = Array(certificate.chain(among: others).dropFirst())
        chain = ([own] + (entry.areChain ? rest : issuers.map(\.der))).compactMap { objects[$0] }
    }
}
