import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveStorage
import ConclaveSystem
import Synchronization

/// Asks an ensemble how far it has committed.
final class CommitWitness: Sendable {
    struct Answer: Sendable {
        let askedAt: WallTime
        let session: SessionID
        let committed: Zxid
    }

    let servers: String
    let client: EnsembleClient
    private let state = Mutex<Result<Answer, ZooKeeperError>?>(nil)

    init(_ arguments: Arguments, _ context: ToolContext) throws {
        servers = ConnectionOptions.servers(arguments, context)
        client = try EnsembleClient(connectingTo: servers, options: ConnectionOptions.options(arguments, context))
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

/// The rounds of `conclave backup`, and what it tells of them.
struct BackupRun {
    let backup: Backup
    /// `nil` if nobody needs to be asked, or is to be.
    let witness: CommitWitness?
    let console: Console

    private static let pause = Duration.milliseconds(200)
    /// A purge or a cut in the middle of a round fails it once. What fails so often is reported.
    private static let tries = 3
    /// So many rounds the server's log may take to show what the ensemble has committed.
    private static let patience = 25
    private static let pauseAfterFailure = Duration.seconds(5)

    func once() async throws {
        await witness?.ask()
        var total = BackupProgress()
        for _ in 0..<Self.patience {
            try await round(&total)
            if backup.isCurrent || witness?.answer == nil { break }
            try await Task.sleep(for: Self.pause)
        }
        summarise(total)
        if let doubt { throw doubt }
    }

    /// Returns when the task is cancelled.
    func follow() async throws {
        await witness?.ask()
        var total = BackupProgress()
        try await round(&total)
        summarise(total)
        console.line("following; Ctrl-C ends it")
        // Apart from the rounds: an ensemble that does not answer must not hold up the copying.
        let asking = Task { [witness] in
            while let witness {
                try await Task.sleep(for: Self.pause)
                await witness.ask()
            }
        }
        defer { asking.cancel() }
        var (trouble, doubts): (String?, Int) = (nil, 0)
        var pause = Self.pause
        // A sleep fails only by cancellation, which is the end.
        while (try? await Task.sleep(for: pause)) != nil {
            var found: String?
            do {
                try await round(&total)
                doubts = doubt == nil ? 0 : doubts + 1
                (found, pause) = (doubts >= Self.patience ? doubt?.message : nil, Self.pause)
            } catch {
                (found, pause) = ("\(error)", Self.pauseAfterFailure)
            }
            if found != trouble, !Task.isCancelled { warn(found.map { $0 + "; trying on" } ?? "works again") }
            trouble = found
        }
        summarise(total)
    }

    private func round(_ total: inout BackupProgress) async throws {
        defer {
            let progress = backup.takeProgress()
            total.transactions += progress.transactions
            total.snapshots += progress.snapshots
            for error in progress.damage { warn("\(error)") }
            for cut in progress.cuts { warn("dropped what followed \(cut.lowerBound): it was never committed") }
            for gap in progress.gaps {
                warn("gap: the server has no usable log between \(gap.lowerBound) and \(gap.upperBound)")
            }
        }
        for attempt in 1...Self.tries {
            let answer = witness?.answer
            do {
                return try backup.copy(
                    now: answer?.askedAt ?? SystemClock.wallTime(), witness: answer.map { ($0.session, $0.committed) })
            } catch {
                if attempt == Self.tries { throw error }
            }
            try await Task.sleep(for: Self.pause)
        }
    }

    /// Why the backup is not known to be up to date.
    private var doubt: ToolFailure? {
        guard let witness, !backup.isCurrent else { return nil }
        guard case .failure(let error) = witness.latest else {
            return ToolFailure(
                "the files lack what \(witness.servers) has committed: this server lags, or --server names another ensemble"
            )
        }
        return ToolFailure(
            "cannot ask \(witness.servers) what is committed (\(error.code.explanation)); see --server and --offline",
            status: Tool.failure(error).status)
    }

    private func summarise(_ total: BackupProgress) {
        console.line("copied and verified: transactions \(total.transactions.grouped), snapshots \(total.snapshots)")
        for line in MomentText.lines(backup.catalog) { console.line(line) }
    }

    func warn(_ text: String) { console.errorLine("\(Tool.name) backup: \(text)") }
}
