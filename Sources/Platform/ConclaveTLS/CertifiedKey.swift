import CConclaveSecurity
import ConclaveIdentity

/// A P-256 private key with its certificate. OpenSSL generates the keys and signatures.
package struct CertifiedKey: Sendable {
    package let certificate: Certificate
    private let key: OpenSSLObject
    private let library: OpenSSL

    /// Makes a new key.
    ///
    /// - Parameter authority: the CA that signs the certificate, or `nil` for a self-signed certificate.
    package init(_ draft: CertificateDraft, signedBy authority: CertifiedKey?) throws(SecurityError) {
        let library = try OpenSSL.shared.get()
        let key = try Self.makeKey(library)
        let publicKey = key.use { library.encode($0, library.i2d_PUBKEY) }
        certificate = try draft.certificate(publicKey: publicKey, issuer: authority?.certificate) {
            body throws(SecurityError) in try Self.sign(body, with: authority?.key ?? key, library)
        }
        (self.key, self.library) = (key, library)
    }

    /// Reads a file in the format that ``pem()`` returns. Blocks.
    package init(file: String) throws(SecurityError) {
        let library = try OpenSSL.shared.get()
        let own = try LocalKey(StoreFile(file), library)
        let key = own.key
        // These bytes are the DER encoding of the object identifier of P-256.
        guard key.use({ library.encode($0, library.i2d_PUBKEY) }).contains([0x2A, 0x86, 0x48, 0xCE, 0x3D, 3, 1, 7])
        else { throw SecurityError("the key in \(file) is not on the curve P-256") }
        certificate = own.certificate
        (self.key, self.library) = (key, library)
    }

    package var certificatePEM: String { PEM.text("CERTIFICATE", certificate.der) }

    /// Returns the unencrypted private key followed by the certificate, in PEM.
    package func pem() throws(SecurityError) -> String {
        let wrapped = OpenSSLObject(key.use { library.EVP_PKEY2PKCS8($0) }, library.PKCS8_PRIV_KEY_INFO_free)
        let der = wrapped?.use { library.encode($0, library.i2d_PKCS8_PRIV_KEY_INFO) } ?? []
        try library.check(der.count, "cannot write a key")
        return PEM.text("PRIVATE KEY", der) + certificatePEM
    }

    /// Returns a revocation list in PEM, signed by this CA, that revokes `certificates` and all entries of the
    /// `earlier` lists.
    package func revocationList(
        of certificates: [Certificate], after earlier: [RevocationList] = [], at now: CalendarTime
    ) throws(SecurityError) -> String {
        let der = try RevocationList.der(of: certificate, revoking: certificates, after: earlier, at: now) {
            body throws(SecurityError) in try Self.sign(body, with: key, library)
        }
        return PEM.text(RevocationList.label, der)
    }

    private static func makeKey(_ library: OpenSSL) throws(SecurityError) -> OpenSSLObject {
        let ellipticCurves: Int32 = 408
        let maker = library.EVP_PKEY_CTX_new_id(ellipticCurves, nil)
        defer { library.EVP_PKEY_CTX_free(maker) }
        var made: OpaquePointer?
        guard maker != nil, library.EVP_PKEY_keygen_init(maker) > 0,
            library.EVP_PKEY_CTX_ctrl_str(maker, "ec_paramgen_curve", "P-256") > 0,
            library.EVP_PKEY_keygen(maker, &made) > 0, let key = OpenSSLObject(made, library.EVP_PKEY_free)
        else { throw SecurityError("cannot make a key: \(library.takeReasons())") }
        return key
    }

    private static func sign(_ body: [UInt8], with key: OpenSSLObject, _ library: OpenSSL) throws(SecurityError)
        -> [UInt8]
    {
        let signer = library.EVP_MD_CTX_new()
        defer { library.EVP_MD_CTX_free(signer) }
        // An ECDSA signature on P-256 has at most 72 bytes.
        var signature = [UInt8](repeating: 0, count: 128)
        var count = signature.count
        guard signer != nil, key.use({ library.EVP_DigestSignInit(signer, nil, library.EVP_sha256(), nil, $0) }) > 0,
            library.EVP_DigestSign(signer, &signature, &count, body, body.count) > 0
        else { throw SecurityError("cannot sign a certificate: \(library.takeReasons())") }
        return Array(signature[..<count])
    }
}
