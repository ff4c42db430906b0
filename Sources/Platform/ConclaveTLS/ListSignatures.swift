import CConclaveSecurity
import ConclaveIdentity
import Synchronization

/// Which CA has signed which revocation list. Names do not tell: lists are fetched without TLS, and CAs share names.
///
/// The CA may be known only from a handshake, so each pair is checked when it is first asked for. On any thread.
final class ListSignatures: Sendable {
    private let lists: [Owned]
    private let library: OpenSSL
    /// By the certificates of CAs that a trust store has accepted, and the indices of lists.
    private let verdicts = Mutex<[[UInt8]: [Int: Bool]]>([:])

    private static let authorityLimit = 4_096

    /// `nil` if the library cannot read one.
    init?(_ encoded: [[UInt8]], _ library: OpenSSL) {
        self.library = library
        lists = encoded.compactMap {
            library.decode($0, free: library.X509_CRL_free) { library.d2i_X509_CRL_bio($0, nil) }
        }
        guard lists.count == encoded.count else { return nil }
    }

    func isList(_ index: Int, signedBy authority: Certificate) -> Bool {
        if let verdict = verdicts.withLock({ $0[authority.der]?[index] }) { return verdict }
        defer { library.ERR_clear_error() }
        // The library has read it before.
        let verdict =
            (try? library.certificate(authority.der))?.use { signer in
                lists[index].use { library.X509_CRL_verify($0, library.X509_get0_pubkey(signer)) == 1 }
            } ?? false
        verdicts.withLock { if $0.count < Self.authorityLimit { $0[authority.der, default: [:]][index] = verdict } }
        return verdict
    }
}
