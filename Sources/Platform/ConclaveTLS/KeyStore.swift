import CConclaveSecurity
import ConclaveIdentity

/// The keys and certificates in a ``StoreFile``, interpreted as Java does. The format is detected from the content, not
/// from the file name.
struct KeyStore {
    /// A private key and a list of certificates that should include the key's certificate.
    struct Entry {
        let key: Result<OpenSSLObject, SecurityError>
        let certificates: [[UInt8]]
        /// Whether `certificates` is the key's chain. Otherwise it holds all certificates in the file.
        var areChain = true
    }

    private(set) var entries: [Entry] = []
    /// The certificates that are trusted when the file is used as a trust store. In JKS and PKCS12, a CA is not trusted
    /// merely for being in a key's chain.
    private(set) var trusted: [[UInt8]] = []
    private(set) var lists: [[UInt8]] = []
    /// A warning for the operator if the file may behave unexpectedly as a trust store.
    private(set) var remark: String?
    private let file: StoreFile
    private let hasPassword: Bool
    private let library: OpenSSL

    /// Reads the file. Blocks. If a key cannot be decrypted, the error is stored in its entry and thrown only when the
    /// key is needed.
    init(_ file: StoreFile, _ library: OpenSSL) throws(SecurityError) {
        let (bytes, password) = (try StoreFile.read(file.path), try file.readPassword())
        (self.file, self.library, hasPassword) = (file, library, password != nil)
        library.ERR_clear_error()
        defer { library.ERR_clear_error() }
        do throws(SecurityError) {
            if bytes.starts(with: JavaKeyStore.magic) {
                take(try JavaKeyStore(bytes, password: password))
            } else if let pem = PEM(bytes) {
                try take(pem, password ?? "")
            } else {
                try take(PKCS12File(bytes, password: password, library))
            }
        } catch {
            throw naming(error)
        }
    }

    /// Adds the file's path to an error about its content.
    func naming(_ error: SecurityError) -> SecurityError {
        guard error == JavaKeyStore.wrongPassword else { return SecurityError("\(file.path): \(error)") }
        return SecurityError(hasPassword ? "the password does not open \(file.path)" : "\(file.path) needs a password")
    }

    /// Sets the trusted certificates. Apache's server trusts only entries marked as trusted. Here a key's certificate
    /// is also trusted if no entry is marked or if the certificate is self-signed, because servers that share the file
    /// could not trust each other otherwise.
    private mutating func trust(_ marked: [[UInt8]], besideKeysOf owns: [[UInt8]]) {
        let isSelfSigned = { (der: [UInt8]) in (try? Certificate(der: der)).map { $0.issuer.mayBe($0.asIssuer) } == true
        }
        trusted = marked + owns.filter { !marked.contains($0) && (marked.isEmpty || isSelfSigned($0)) }
    }

    private mutating func take(_ store: JavaKeyStore) {
        trust(store.trusted, besideKeysOf: store.entries.compactMap(\.chain.first))
        entries = store.entries.map { entry in
            let key = Result { () throws(SecurityError) in try library.privateKey(store.privateKey(of: entry)) }
            return Entry(key: key, certificates: entry.chain)
        }
    }

    private mutating func take(_ pem: PEM, _ password: String) throws(SecurityError) {
        (trusted, lists) = (try pem.blocks("CERTIFICATE"), try pem.blocks(RevocationList.label))
        do {
            guard let (text, isEncrypted) = try pem.privateKey() else { return }
            let damaged = SecurityError("the key in it cannot be read")
            let key = try library.decrypt(or: isEncrypted ? JavaKeyStore.wrongPassword : damaged) {
                // Always pass a password, even an empty one. With null, OpenSSL would prompt on the terminal.
                library.decode(Array(text.utf8), free: library.EVP_PKEY_free) {
                    library.PEM_read_bio_PrivateKey($0, nil, nil, password)
                }
            }
            entries = [Entry(key: .success(key), certificates: trusted)]
        } catch {
            entries = [Entry(key: .failure(error), certificates: trusted)]
        }
    }

    private mutating func take(_ store: PKCS12File) throws(SecurityError) {
        let (all, advice) = (store.bags.certificates, "use keytool -importcert to mark one")
        entries = store.keys.map { Entry(key: $0, certificates: all, areChain: false) }
        var owns: [[UInt8]] = []
        for der in all {
            let certificate = try library.certificate(der)
            for case .success(let key) in store.keys where library.isKey(key, of: certificate) { owns.append(der) }
        }
        trust(store.bags.marked, besideKeysOf: owns)
        guard store.bags.marked.isEmpty else { return }
        if entries.isEmpty {
            // Java trusts nothing in a file without keys or marked certificates. Such a file can only be meant as a
            // trust store, so all of its certificates are trusted.
            trusted = all
            remark = "no certificate in \(file.path) is marked as trusted: Conclave trusts all, Java none; \(advice)"
        } else if all.count > trusted.count {
            remark = "no CA in \(file.path) is marked as trusted, and the chain of its key is not trusted; \(advice)"
        }
    }
}
