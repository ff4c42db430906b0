import BenchmarkKit
import ConclaveSystem
import Foundation

/// Runs the cases on each group of servers in turn, so that a disturbance of the machine affects all groups alike.
struct Measuring {
    private let arguments: BenchArguments
    private let cases: [BenchCase]

    init(_ arguments: BenchArguments, _ cases: [BenchCase]) {
        self.arguments = arguments
        self.cases = cases
    }

    func run() async throws -> Results {
        let folder = FileManager.default.temporaryDirectory.appending(path: "conclave-bench-\(getpid())").path
        let hosts = arguments.hosts
        try Signals.handle([.interrupt, .terminate, .hangUp]) { signal in
            Progress.end()
            FileHandle.standardError.write(Data("conclave-bench: interrupted, no results were written\n".utf8))
            Self.tidyUp(folder, nil)
            if let hosts { Remote.clearAndEnd(hosts, status: 128 + signal.rawValue) }
            _exit(128 + signal.rawValue)
        }
        defer { Self.tidyUp(folder, hosts) }
        Progress.show("the machine itself")
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        var machine = try MachineFacts.measured(in: folder)
        let groups = try makeGroups(folder)
        defer { for group in groups { group.stop() } }
        for group in groups {
            Progress.show("starting \(group.kind)")
            try group.start()
        }
        var figures = cases.flatMap { one in
            groups.map { group in
                Figure(
                    name: one.name, section: one.section.rawValue, text: one.text, subject: group.kind.rawValue,
                    unit: one.unit, moreIsBetter: one.moreIsBetter)
            }
        }
        if let place = groups.firstIndex(where: { $0.kind == .apache }) {
            for (index, one) in cases.enumerated() where !one.needsOwnServers && one.section != .arrivals {
                Progress.show("warming Java up: \(one.name)", share: Double(index) / Double(cases.count))
                await warmUp(one, groups[place], folder, into: &figures[index * groups.count + place])
            }
        }
        let steps = cases.count * arguments.rounds
        for round in 0..<arguments.rounds {
            for (index, one) in cases.enumerated() {
                Progress.show(
                    "\(round * cases.count + index + 1) of \(steps): \(one.name)",
                    share: Double(round * cases.count + index) / Double(steps))
                guard round < one.roundsAtMost else { continue }
                // The groups alternate in going first, because the second one finds the disk busy with what the first
                // has left.
                for place in groups.indices.map({ ($0 + round) % groups.count }) {
                    let target = Target(group: groups[place], arguments: arguments, repetition: round, folder: folder)
                    await measure(one, target, into: &figures[index * groups.count + place])
                }
            }
        }
        // Measure the machine again, because another program may have been using the disk at the start.
        machine.improve(by: try MachineFacts.measured(in: folder))
        Progress.end()
        return Results(
            date: Date().formatted(.iso8601), commit: MachineFacts.commit, swift: MachineFacts.swiftVersion,
            machine: machine,
            settings: .init(
                servers: arguments.servers, observers: arguments.observers, hosts: arguments.hosts,
                apache: groups.first { $0.kind == .apache }?.version,
                seconds: arguments.measuredSeconds, repetitions: arguments.rounds),
            figures: figures)
    }

    /// Removes the servers' files and the nodes that were created in a remote ensemble. The servers would end with this
    /// process anyway, but those would remain.
    private static func tidyUp(_ folder: String, _ hosts: String?) {
        ServerGroup.killAll()
        if let hosts { Remote.clear(hosts) }
        // A server that was just killed may still finish a write.
        for _ in 0..<50 where FileManager.default.fileExists(atPath: folder) {
            // The loop retries a failed removal. After half a second, the folder is left to the operating system's
            // cleaner of temporary files.
            try? FileManager.default.removeItem(atPath: folder)
            usleep(10_000)
        }
    }

    /// Repeats a load on Apache's servers until Java has compiled its hot code.
    private func warmUp(_ one: BenchCase, _ group: ServerGroup, _ folder: String, into figure: inout Figure) async {
        var warmUp = WarmUp(
            leastSeconds: arguments.isQuick ? 0 : WarmUp.javaSeconds, isDoubled: arguments.doublesWarmUp)
        let start = ContinuousClock.now
        // The recipes' nodes are named after the repetition.
        for repetition in arguments.rounds... {
            let target = Target(group: group, arguments: arguments, repetition: repetition, folder: folder)
            // Errors can be ignored here, because they recur in the measured run.
            guard let sample = try? await limited({ try await one.run(target) }),
                let value = Figure.median(sample.values)
            else { return }
            // Apache would otherwise be measured on a larger tree than Conclave.
            Remote.clear(group.hosts)
            warmUp.record(one.moreIsBetter ? value : 1 / value, at: (.now - start) / .seconds(1))
            if warmUp.isOver { break }
        }
        figure.warmUp = .init(seconds: warmUp.seconds, wasRising: warmUp.isRising)
    }

    private func makeGroups(_ folder: String) throws -> [ServerGroup] {
        if let hosts = arguments.hosts { return [ServerGroup(hosts: hosts)] }
        return try [ServerGroup.Kind.conclave, arguments.rival].compactMap(\.self).map { kind in
            try ServerGroup(
                kind, tool: kind == .before ? arguments.toolBefore : arguments.tool, servers: arguments.servers,
                observers: kind == .without ? 0 : arguments.observers, folder: "\(folder)/\(kind)",
                withTLS: arguments.withTLS && (kind == .conclave || kind == .before),
                // A busy server would remove logs before the backup has them.
                settings: arguments.costOf == .backup ? ["autopurge.purgeInterval=24"] : [])
        }
    }

    private func measure(_ one: BenchCase, _ target: Target, into figure: inout Figure) async {
        do {
            let sample = try await limited {
                guard target.arguments.costOf == .backup, target.group.kind == .conclave else {
                    return try await one.run(target)
                }
                return try await target.group.withBackup { try await one.run(target) }
            }
            figure.values += sample.values
            if let problem = sample.problem { figure.problems.append(problem) }
            for (name, value) in sample.details { figure.details[name, default: []].append(value) }
            if let timeline = sample.timeline { figure.timeline = timeline }
        } catch let error as Unmeasurable {
            figure.omission = "this system does not tell \(error.subject)"
        } catch {
            figure.problems.append("\(error)")
        }
    }
}

/// A case is cancelled after this time, so that one that hangs does not hide the figures of the others.
private let limitSeconds = 240

private func limited<R: Sendable>(_ body: @escaping @Sendable () async throws -> R) async throws -> R {
    try await withThrowingTaskGroup(of: R?.self) { group in
        group.addTask { try await body() }
        group.addTask {
            try await Task.sleep(for: .seconds(limitSeconds))
            return nil
        }
        defer { group.cancelAll() }
        guard let first = try await group.next(), let result = first else {
            throw LoadError("no result within \(limitSeconds) s")
        }
        return result
    }
}

/// Shows the progress in one line on a terminal. It prints nothing if standard error is not a terminal.
enum Progress {
    private static let isWatched = isatty(STDERR_FILENO) == 1

    static func show(_ text: String, share: Double = 0) {
        guard isWatched else { return }
        let done = Int(share * 24)
        let bar = String(repeating: "█", count: done) + String(repeating: "░", count: 24 - done)
        FileHandle.standardError.write(Data("\r\u{1B}[K\(bar) \(text)".utf8))
    }

    static func end() {
        if isWatched { FileHandle.standardError.write(Data("\r\u{1B}[K".utf8)) }
    }
}
