import CConclaveSecurity
import ConclaveIdentity

/// Has a ``TrustStore`` judge the peer in the middle of one handshake, so that the peer gets an alert, and keeps the verdict.
final class PeerCheck {
    /// `nil` until the peer has shown a certificate that can be read.
    private(set) var verdict: (leaf: Certificate, result: Result<CertificatePath, CertificateRefusal>)?
    /// `nil` lets everybody in: a context that tries itself out.
    private let trust: TrustStore?
    private let use: Certificate.Use

    init(_ trust: TrustStore?, as use: Certificate.Use) {
        self.trust = trust
        self.use = use
    }

    func judge(resumed leaf: Certificate) { if let trust { verdict = (leaf, trust.verify(resumed: leaf, as: use)) } }

    /// Takes the place of the library's verification.
    ///
    /// - Returns: whether the handshake goes on.
    func judge(_ check: OpaquePointer?, _ library: OpenSSL) -> Bool {
        guard let trust else { return true }
        let object = library.X509_STORE_CTX_get0_cert(check)
        // The library's own reason tells of one that cannot be read.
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

    /// The library's `X509_V_ERR_…`, by which it chooses the alert.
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
