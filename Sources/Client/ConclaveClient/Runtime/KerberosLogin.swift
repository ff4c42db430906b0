import ConclaveIdentity
import ConclaveKerberos
import Synchronization

/// Performs a session's Kerberos logins, starting a new exchange on each connection.
final class KerberosLogin: Sendable {
    private let service: String
    private let keytab: String?
    /// A short queue is enough, because steps accumulate only while an earlier step is waiting for a ticket.
    private let worker = KerberosWorker(limit: 2)
    private let current = Mutex<(link: UInt32, conversation: KerberosConversation)?>(nil)

    /// The credentials that have logged in successfully in this process. If one of them later gets no ticket, the
    /// failure is treated as an outage instead of a configuration error. When the KDC is unreachable, the Kerberos
    /// library often reports only that the old ticket has expired.
    private static let proven = Mutex<Set<[String?]>>([])
    private static let provenLimit = 1_024

    /// Creates a login from a credential whose secret has the form `SERVICE` or `SERVICE:KEYTAB`.
    init(_ credential: Credential) {
        let parts = String(decoding: credential.secret, as: UTF8.self).split(
            separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        service = String(parts[0])
        keytab = parts.dropFirst().first.map(String.init)
    }

    /// Processes the server's next token on a worker thread. `completion` may be called on any thread.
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
