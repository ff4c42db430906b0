import CConclaveSecurity
import ConclaveIdentity
import Synchronization

/// Verifies which CA has signed which revocation list. The issuer's name is not enough, because lists are fetched
/// without TLS and different CAs can share a name.
///
/// A CA may first appear in a handshake, so each pair of CA and list is verified on first use. The type is thread-safe.
final class CRLSignatures: Sendable {
    private let lists: [OpenSSLObject]
    private let library: OpenSSL
    /// Cached results, keyed by the DER certificate of an accepted CA and then by the index of the list.
    private let verdicts = Mutex<[[UInt8]: [Int: Bool]]>([:])

    private static let authorityLimit = 4_096

    /// Returns `nil` if OpenSSL cannot parse one of the lists.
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
        // Parsing should not fail, because OpenSSL has parsed this certificate before.
        let verdict =
            (try? library.certificate(authority.der))?.use { signer in
                lists[index].use { library.X509_CRL_verify($0, library.X509_get0_pubkey(signer)) == 1 }
            } ?? false
        verdicts.withLock { if $0.count < Self.authorityLimit { $0[authority.der, default: [:]][index] = verdict } }
        return verdict
    }
}
