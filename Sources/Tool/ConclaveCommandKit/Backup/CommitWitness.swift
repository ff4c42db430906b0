import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Asks an ensemble how far it has committed. It connects when it is first asked.
final class CommitWitness: Sendable {
    struct Answer: Sendable {
        let askedAt: WallTime
        let session: SessionID
        let committed: Zxid
    }

    let servers: String
    let client: EnsembleClient
    private let state = Mutex<Result<Answer, ZooKeeperError>?>(nil)

    /// Asks the servers that the command line or the environment names, or else the one of which the backup is taken.
    init(_ arguments: Arguments, _ context: ToolContext, for origin: BackupOrigin) throws {
        var options = try ConnectionOptions.options(arguments, context)
        var servers = arguments.text(ConnectionOptions.server) ?? context.environment["CONCLAVE_SERVER"]
        let wantsTLS = options.tls != nil || origin.isSecure
        if origin.isRemote, wantsTLS, origin.secureAddress == nil {
            // TLS is meant for the admin port then. A password must not leave without it, and a proof of one only on request.
            options.tls = nil
            options.credentials.removeAll { servers == nil || $0.scheme == "digest" }
        } else if origin.isRemote, wantsTLS || servers == nil && origin.plainAddress == nil {
            options.tls = options.tls ?? ZooKeeperClient.TLS(trustFile: nil)
        }
        if servers == nil, options.tls != nil { servers = origin.secureAddress }
        guard let servers = servers ?? origin.plainAddress ?? (origin.isRemote ? nil : ConnectionOptions.defaultServer)
        else { throw UsageError("the admin port names no port for clients; give --server") }
        self.servers = servers
        client = try EnsembleClient(connectingTo: self.servers, options: options)
    }

    var latest: Result<Answer, ZooKeeperError>? { state.withLock { $0 } }
    var answer: Answer? { if case .success(let answer) = latest { answer } else { nil } }

    func ask() async {
        let (session, now) = (client.session, SystemClock.wallTime())
        do throws(ZooKeeperError) {
            try await session.sync()
            if answer?.session != session.sessionID {
                // Changes nothing, and shows even a local session in the log. It is logged also if it is refused.
                _ = try? await session.transaction([.check("/")])
            }
            let answer = Answer(askedAt: now, session: session.sessionID, committed: session.lastZxidSeen)
            state.withLock { $0 = .success(answer) }
        } catch {
            state.withLock { $0 = .failure(error) }
        }
    }
}
