import ConclaveIdentity
import ConclaveKerberos
import Synchronization

/// A session's logins by Kerberos: a new one on each connection.
final class KerberosLogin: Sendable {
    private let service: String
    private let keytab: String?
    /// Steps pile up only while the one before waits for a ticket.
    private let worker = KerberosWorker(limit: 2)
    private let current = Mutex<(link: UInt32, conversation: KerberosConversation)?>(nil)

    /// The credentials that have logged in before, in any session of this process. When they get no ticket that is an outage, and
    /// no mistake of the program: of a KDC that is away the library often says only that the old ticket has expired.
    private static let proven = Mutex<Set<[String?]>>([])
    private static let provenLimit = 1_024

    /// - Parameter credential: its secret is `SERVICE` or `SERVICE:KEYTAB`.
    init(_ credential: Credential) {
        let parts = String(decoding: credential.secret, as: UTF8.self).split(
            separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        service = String(parts[0])
        keytab = parts.dropFirst().first.map(String.init)
    }

    /// `completion` is called on any thread.
    func step(_ token: [UInt8], link: UInt32, host: String, _ completion: @escaping @Sendable (KerberosStep) -> Void) {
        let conversation = current.withLock { current in
            if let current, current.link == link { return current.conversation }
            let fresh = KerberosConversation(dialling: service, at: host, keytab: keytab)
            current = (link, fresh)
            return fresh
        }
        worker.step(conversation, token) { [key = [service, keytab]] step in
            if case .failed(let reason) = step, Self.proven.withLock({ $0.contains(key) }) {
                return completion(.outage(reason))
            }
            if case .sendLast = step { Self.proven.withLock { if $0.count < Self.provenLimit { $0.insert(key) } } }
            completion(step)
        }
    }
}
