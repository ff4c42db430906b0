import CConclaveSecurity
import ConclaveIdentity

/// Verifies the peer against a ``TrustStore`` and keeps the result. It runs during the handshake, so that a rejected
/// peer receives a TLS alert.
final class PeerVerifier {
    /// The result of the verification, or `nil` until the peer has presented a certificate that can be parsed.
    private(set) var verdict: (leaf: Certificate, result: Result<CertificatePath, CertificateRefusal>)?
    /// `nil` accepts every peer. That is used only when a context tests a handshake with itself.
    private let trust: TrustStore?
    private let use: Certificate.Use

    init(_ trust: TrustStore?, as use: Certificate.Use) {
        self.trust = trust
        self.use = use
    }

    func verify(resumed leaf: Certificate) { if let trust { verdict = (leaf, trust.verify(resumed: leaf, as: use)) } }

    /// Verifies the peer's certificate chain in place of OpenSSL's built-in verification.
    ///
    /// - Returns: whether the handshake may continue.
    func verify(_ check: OpaquePointer?, _ library: OpenSSL) -> Bool {
        guard let trust else { return true }
        let object = library.X509_STORE_CTX_get0_cert(check)
        // A certificate that cannot be parsed leaves no verdict. It is rejected, and OpenSSL's own error is reported.
        verdict = (try? Certificate(der: library.encode(object, library.i2d_X509))).map { leaf in
            let (others, parameters) = (
                library.X509_STORE_CTX_get0_untrusted(check), library.X509_STORE_CTX_get0_param(check)
            )
            return (leaf, trust.verify(leaf, object, sentWith: others, as: use, parameters: parameters))
        }
        if case .success = verdict?.result { return true }
        library.X509_STORE_CTX_set_error(check, code)
        return false
    }

    /// The `X509_V_ERR_…` code for the rejection, from which OpenSSL chooses the alert to send.
    private var code: Int32 {
        let rejected: Int32 = 28
        guard case .failure(let refusal) = verdict?.result else { return rejected }
        return switch refusal.reason {
        case .foreign: 20
        case .expired: 10
        case .revoked: 23
        case .wrongUse: 26
        case .notYetValid, .wrongHost, .noList, .listExpired, .listNotYetValid, .listNotAllowed, .other: rejected
        }
    }
}
