import CConclaveSecurity
import ConclaveIdentity

/// A PKCS12 file, parsed entry by entry ("bags"), because OpenSSL's high-level parser does not report which
/// certificates are marked as trusted.
struct PKCS12File {
    private(set) var bags = PKCS12Bags()
    /// The private keys. An unreadable key is stored as an error instead of failing the whole file, because it may
    /// never be needed.
    private(set) var keys: [Result<OpenSSLObject, SecurityError>] = []
    private let library: OpenSSL
    /// The passwords to try. PKCS12 has two encodings of an empty password: the empty string and null.
    private var passwords: [String?]
    private var wrongKeyPassword = JavaKeyStore.wrongPassword

    init(_ bytes: [UInt8], password: String?, _ library: OpenSSL) throws(SecurityError) {
        self.library = library
        passwords = password ?? "" == "" ? [nil, ""] : [password]
        guard let file = library.decode(bytes, free: library.PKCS12_free, { library.d2i_PKCS12_bio($0, nil) }) else {
            throw SecurityError(
                "it is not PEM, PKCS12 or JKS; keytool -importkeystore -deststoretype PKCS12 converts JCEKS and BCFKS")
        }
        var wrongPassword = JavaKeyStore.wrongPassword
        if file.use({ library.PKCS12_mac_present($0) }) == 1 {
            _ = try open(or: wrongPassword) { word, count in
                file.use { library.PKCS12_verify_mac($0, word, count) == 1 ? $0 : nil }
            }
            wrongPassword = SecurityError("the password matches the file's checksum, but its entries have another one")
            wrongKeyPassword = JavaKeyStore.otherKeyPassword
        }
        guard let parts = file.use({ library.PKCS12_unpack_authsafes($0) }) else {
            throw SecurityError("it is a corrupt PKCS12 file: \(library.takeReasons())")
        }
        for part in library.take(stack: parts, free: library.PKCS7_free) {
            var stack = part.use { library.PKCS12_unpack_p7data($0) }
            if stack == nil {
                stack = try open(or: wrongPassword) { word, count in
                    part.use { library.PKCS12_unpack_p7encdata($0, word, count) }
                }
            }
            guard let stack else { continue }
            for bag in library.take(stack: stack, free: library.PKCS12_SAFEBAG_free) { try take(bag) }
        }
    }

    private mutating func take(_ bag: OpenSSLObject) throws(SecurityError) {
        let kind = try bags.take(bag.use { library.encode($0, library.i2d_PKCS12_SAFEBAG) })
        guard kind != .other else { return }
        do {
            if case .plainKey(let der) = kind { return keys.append(.success(try library.privateKey(der))) }
            let key = try open(or: wrongKeyPassword) { word, count in
                bag.use { library.PKCS12_decrypt_skey($0, word, count) }
            }
            defer { library.PKCS8_PRIV_KEY_INFO_free(key) }
            keys.append(.success(try library.privateKey(library.encode(key, library.i2d_PKCS8_PRIV_KEY_INFO))))
        } catch {
            keys.append(.failure(error))
        }
    }

    private func open(
        or wrongPassword: SecurityError, _ step: (_ password: UnsafePointer<CChar>?, _ count: Int32) -> OpaquePointer?
    ) throws(SecurityError) -> OpaquePointer {
        try library.decrypt(or: wrongPassword) {
            for password in passwords {
                let made = password.map { word in word.withCString { step($0, Int32(clamping: word.utf8.count)) } }
                if let made = made ?? step(nil, 0) { return made }
            }
            return nil
        }
    }
}
