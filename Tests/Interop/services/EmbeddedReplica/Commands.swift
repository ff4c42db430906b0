import Foundation
import RecipesEmbedded

/// Runs the commands on standard input. Each command is answered by a report whose kind is the command's name.
struct Commands {
    let ensemble: EnsembleClient

    func readAll() {
        while let line = readLine() {
            let words = line.split(separator: " ").map(String.init)
            guard let name = words.first else { continue }
            Task {
                do {
                    report(name, try await answer(name, Array(words.dropFirst())))
                } catch {
                    report(name, "error", error)
                }
            }
        }
    }

    private func answer(_ name: String, _ arguments: [String]) async throws -> String {
        let deadline = arguments.first.flatMap { Double($0) }.map { ContinuousClock.now + .seconds($0) }
        if name == "ready" { return "\(ensemble.isLocalMemberReady)" }
        if name == "read" { return try await ensemble.session.exists("/") == nil ? "missing" : "answered" }
        if name == "chdir", let path = arguments.first {
            return "\(FileManager.default.changeCurrentDirectoryPath(path))"
        }
        if name == "busy", let deadline { return "\(await occupyAllThreads(until: deadline))" }
        if name == "rate", let deadline, let path = arguments.last {
            let lock = DistributedLock(ensemble, at: path)
            var grants = 0
            while try await lock.withLock({ _ in ContinuousClock.now < deadline }) { grants += 1 }
            return "\(grants)"
        }
        if name == "fence", let sequencer = Sequencer(arguments.joined(separator: " ")) {
            // A guarded write would already be refused by the client, so this write lets the servers decide.
            do {
                _ = try await ensemble.session.transaction(
                    sequencer.checks(using: ensemble) + [.setData("/ledger", [])])
                return "accepted"
            } catch {
                return error.code == .noNode ? "refused" : "error \(error)"
            }
        }
        return "usage: ready | read | chdir PATH | busy SECONDS | rate SECONDS PATH | fence SEQUENCER"
    }

    /// Saturates the concurrency pool. Returns the number of tasks that got no thread before the deadline.
    private func occupyAllThreads(until deadline: ContinuousClock.Instant) async -> Int {
        await withTaskGroup { group in
            for _ in 0..<8 * ProcessInfo.processInfo.processorCount {
                group.addTask {
                    guard ContinuousClock.now < deadline else { return 1 }
                    while ContinuousClock.now < deadline {}
                    return 0
                }
            }
            return await group.reduce(0, +)
        }
    }
}
