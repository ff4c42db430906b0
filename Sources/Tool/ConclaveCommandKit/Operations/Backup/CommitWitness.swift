import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Asks an ensemble for its latest committed zxid. The connection is opened on the first request.
final class CommitWitness: Sendable {
    struct Answer: Sendable {
        let askedAt: WallTime
        let session: SessionID
        let committed: Zxid
    }

    let servers: String
    let client: EnsembleClient
    private let state = Mutex<Result<Answer, ZooKeeperError>?>(nil)

    /// Uses the servers named on the command line or in the environment, or else the server that is being backed up.
    init(_ arguments: Arguments, _ context: ToolContext, for origin: BackupOrigin) throws {
        var options = try ConnectionOptions.options(arguments, context)
        var servers = arguments.text(ConnectionOptions.server) ?? context.environment["CONCLAVE_SERVER"]
        let wantsTLS = options.tls != nil || origin.isSecure
        if origin.isRemote, wantsTLS, origin.secureAddress == nil {
            // The server has no TLS client port, so the TLS options are meant only for the admin port. Never send a
            // digest password in plaintext, and use other credentials only if the user named the servers explicitly.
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
                // This no-op transaction makes the session appear in the log, even if it is a local session. Errors are
                // ignored, because a refused transaction is logged too.
                _ = try? await session.transaction([.check("/")])
            }
            let answer = Answer(askedAt: now, session: session.sessionID, committed: session.lastZxidSeen)
            state.withLock { $0 = .success(answer) }
        } catch {
            state.withLock { $0 = .failure(error) }
        }
    }
}
