import CConclaveSecurity
import ConclaveIdentity

/// What is in a ``StoreFile``, with the meaning that Java gives it. The content tells the format, not the name.
struct KeyStore {
    /// A private key, with the certificates among which its own is.
    struct Entry {
        let key: Result<Owned, SecurityError>
        let certificates: [[UInt8]]
        /// Whether those are its chain. If not, they are all that the file has.
        var areChain = true
    }

    private(set) var entries: [Entry] = []
    /// What the file trusts as a trust store. Never the chain of a key.
    private(set) var trusted: [[UInt8]] = []
    private(set) var lists: [[UInt8]] = []
    /// What its owner may not expect of it as a trust store.
    private(set) var remark: String?
    private let file: StoreFile
    private let hasPassword: Bool
    private let library: OpenSSL

    /// Blocks. A key that cannot be opened is an error only for who needs it.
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

    /// An error about the content, with the name of the file.
    func naming(_ error: SecurityError) -> SecurityError {
        guard error == JavaKeyStore.wrongPassword else { return SecurityError("\(file.path): \(error)") }
        return SecurityError(hasPassword ? "the password does not open \(file.path)" : "\(file.path) needs a password")
    }

    /// At Apache's server only trusted entries count. The certificate of a key counts here too where it is the only way in which
    /// servers that share the file can trust each other: if there is no such entry, or it has signed itself.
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
                // With null for a password the library would ask the terminal.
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
        let (all, advice) = (store.bags.certificates, "keytool -importcert marks one")
        entries = store.keys.map { Entry(key: $0, certificates: all, areChain: false) }
        var owns: [[UInt8]] = []
        for der in all {
            let certificate = try library.certificate(der)
            for case .success(let key) in store.keys where library.isKey(key, of: certificate) { owns.append(der) }
        }
        trust(store.bags.marked, besideKeysOf: owns)
        guard store.bags.marked.isEmpty else { return }
        if entries.isEmpty {
            // Java finds nothing in such a file. It can have no other purpose, and earlier releases trust it.
            trusted = all
            remark = "no certificate in \(file.path) is marked as trusted: all count here, and none in Java; \(advice)"
        } else if all.count > trusted.count {
            remark = "no CA in \(file.path) is marked as trusted, and the chain of its key does not count; \(advice)"
        }
    }
}
