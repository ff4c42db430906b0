import ConclaveBackup
import ConclaveClient
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// Runs the copy rounds of `conclave backup` and reports their results.
struct BackupRun {
    let backup: Backup
    /// The client that asks the ensemble what is committed, or `nil` with `--offline`.
    let ensemble: CommitWitness?
    let console: Console

    /// The ensemble client, if the backup needs it. This is checked in every round, because a standalone server may
    /// join an ensemble.
    private var witness: CommitWitness? { backup.needsWitness ? ensemble : nil }

    private static let pause = Duration.milliseconds(200)
    /// The number of attempts before a round's failure is reported. A single attempt can fail because the server purges
    /// or truncates a file meanwhile.
    private static let tries = 3
    /// The number of rounds to wait for the server's log to catch up with what the ensemble has committed.
    private static let catchUpRounds = 25
    private static let slowAttempt = Duration.seconds(30)
    private static let pauseAfterFailure = Duration.seconds(5)

    func once() async throws {
        await witness?.ask()
        var total = BackupProgress()
        for _ in 0..<Self.catchUpRounds {
            try await round(&total)
            if witness?.latest == nil { await witness?.ask() }
            if backup.isCurrent || witness?.answer == nil { break }
            try await Task.sleep(for: Self.pause)
        }
        summarise(total, with: console.line)
        if let uncertainty { throw uncertainty }
    }

    /// Copies continuously until the task is cancelled.
    func follow() async throws {
        await witness?.ask()
        var total = BackupProgress()
        try await round(&total)
        summarise(total, with: console.report)
        console.report("following; Ctrl-C ends it")
        var asking: Task<Void, any Error>?
        defer { asking?.cancel() }
        var wasAlone = !backup.needsWitness
        var (trouble, staleRounds): (String?, Int) = (nil, 0)
        var pause = Self.pause
        // `Task.sleep` throws only on cancellation, which ends the loop.
        while (try? await Task.sleep(for: pause)) != nil {
            if wasAlone, backup.needsWitness {
                let next = witness.map { "asking \($0.servers) what is committed" }
                warn(
                    "the server has become a member of an ensemble; \(next ?? "with --offline its writes stay unconfirmed")"
                )
            }
            wasAlone = !backup.needsWitness
            if asking == nil, let witness { asking = Self.keepAsking(witness) }
            var found: String?
            do {
                try await round(&total)
                staleRounds = uncertainty == nil ? 0 : staleRounds + 1
                (found, pause) = (staleRounds >= Self.catchUpRounds ? uncertainty?.message : nil, Self.pause)
            } catch {
                (found, pause) = ("\(error)", min(pause * 2, Self.pauseAfterFailure))
            }
            if found != trouble, !Task.isCancelled { warn(found.map { $0 + "; retrying" } ?? "works again") }
            trouble = found
        }
        summarise(total, with: console.report)
    }

    /// Polls the ensemble in a separate task, so that an unresponsive ensemble does not delay the copying.
    private static func keepAsking(_ witness: CommitWitness) -> Task<Void, any Error> {
        Task {
            while true {
                await witness.ask()
                try await Task.sleep(for: pause)
            }
        }
    }

    private func round(_ total: inout BackupProgress) async throws {
        defer {
            let progress = backup.takeProgress()
            total.transactions += progress.transactions
            total.snapshots += progress.snapshots
            for error in progress.damage { warn("\(error)") }
            for cut in progress.cuts { warn("dropped the log after \(cut.lowerBound): it was never committed") }
            for gap in progress.gaps {
                let isRestore = RestoreOptions.liesBetween(gap.lowerBound, and: gap.upperBound)
                let reason = isRestore ? "the server was restored" : "the server has no usable log"
                warn("gap: \(reason) between \(gap.lowerBound) and \(gap.upperBound)")
            }
        }
        for attempt in 1...Self.tries {
            let (answer, began) = (witness?.answer, SystemClock.now())
            do {
                return try backup.copy(
                    now: answer?.askedAt ?? SystemClock.wallTime(), witness: answer.map { ($0.session, $0.committed) })
            } catch {
                // Do not retry an attempt that has already waited a long time for an unresponsive connection.
                let isSlow = SystemClock.now() > began.advanced(by: Self.slowAttempt)
                if attempt == Self.tries || isSlow { throw error }
            }
            try await Task.sleep(for: Self.pause)
        }
    }

    /// The reason why the backup cannot be confirmed as up to date, or `nil` if there is none.
    private var uncertainty: ToolFailure? {
        guard let witness, !backup.isCurrent else { return nil }
        guard let latest = witness.latest else {
            return ToolFailure(
                "\(witness.servers) has not yet confirmed what is committed", status: ExitCode.unreachable)
        }
        guard case .failure(let error) = latest else {
            return ToolFailure(
                "the files lack what \(witness.servers) has committed: this server lags, or --server names another ensemble"
            )
        }
        return ToolFailure(
            "cannot ask \(witness.servers) what is committed (\(error.code.explanation)); see --server and --offline",
            status: Tool.failure(error).status)
    }

    private func summarise(_ total: BackupProgress, with print: (String) -> Void) {
        print("copied and verified: transactions \(total.transactions.grouped), snapshots \(total.snapshots)")
        if backup.removedParts > 0 { print("removed as older than --keep: parts \(backup.removedParts.grouped)") }
        for line in RestorePointText.lines(backup.catalog) { print(line) }
    }

    func warn(_ text: String) { console.errorLine("\(Tool.name) backup: \(text)") }
}
