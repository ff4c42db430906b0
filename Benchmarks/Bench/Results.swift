import BenchmarkKit
import Foundation

/// Everything that a run of the suite has found: what `results.json` holds.
struct Results: Codable, Sendable {
    struct Machine: Codable, Sendable {
        var processor: String
        var processors: Int
        var memoryMB: Int
        var system: String
        /// The call that flushes a file to the drive. Results without it come from fdatasync(2).
        var flush: String?
        /// The share of the processors that this program could get, from 0 to 1.
        var freeShare: Double?
        /// Median time of a 4 KiB append with a flush, in microseconds.
        var syncMicroseconds: Double
        /// The 99th percentile of the time of an append.
        var syncP99Microseconds: Double?
        /// Median time of overwriting 4 KiB of reserved space with a flush: what a log with reserved space pays.
        var overwriteMicroseconds: Double?
        /// Median time of a bare TCP ping-pong of 100 bytes on loopback, in microseconds.
        var pingPongMicroseconds: Double

        /// Keeps the better of two measurements, because that shows what the machine can do. Of the free shares it
        /// keeps the lower, because other work at either time has probably disturbed the run.
        mutating func improve(by other: Machine) {
            freeShare = [freeShare, other.freeShare].compactMap(\.self).min()
            if other.syncMicroseconds < syncMicroseconds {
                (syncMicroseconds, syncP99Microseconds) = (other.syncMicroseconds, other.syncP99Microseconds)
            }
            if let overwrite = other.overwriteMicroseconds {
                overwriteMicroseconds = min(overwrite, overwriteMicroseconds ?? overwrite)
            }
            pingPongMicroseconds = min(pingPongMicroseconds, other.pingPongMicroseconds)
        }
    }

    struct Settings: Codable, Sendable {
        var servers: Int
        var observers: Int
        var hosts: String?
        /// The release of Apache ZooKeeper that was measured for comparison.
        var apache: String?
        var seconds: Double
        var repetitions: Int
    }

    var date: String
    var commit: String
    var swift: String
    var machine: Machine
    var settings: Settings
    var figures: [Figure]

    /// The sections in the order in which they are shown: the recipes, and then the others as they were measured.
    var sections: [String] {
        let all = figures.map(\.section)
        return ResultText.unique(all.filter { $0 == BenchCase.Section.recipes.rawValue } + all)
    }

    /// Sentences about what limits the meaning of the figures, although nothing has failed.
    var caveats: [String] {
        var sentences: [String] = []
        if let share = machine.freeShare, share < 0.75 {
            sentences.append(
                "The machine was busy, or limits this program: only \(Int(share * 100))% of its processors were "
                    + "available, so the times and rates are worse than the machine allows.")
        }
        // Servers elsewhere do not use this drive.
        if settings.hosts == nil, machine.syncMicroseconds >= 2_000 {
            sentences.append(
                "A flush of this drive takes \(ResultText.number(machine.syncMicroseconds / 1_000)) ms, and all servers "
                    + "share the drive. The figures of writes and recipes therefore measure the drive, and not the servers."
            )
        }
        for figure in figures where figure.warmUp?.wasRising == true {
            sentences.append("The case \(figure.name) was still improving for \(figure.subject) after its warm-up.")
        }
        return sentences
            + figures.compactMap { figure in
                figure.omission.map { "The case \(figure.name) is left out for \(figure.subject), because \($0)." }
            }
    }

    func write(to path: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        try encoder.encode(self).write(to: URL(fileURLWithPath: path))
    }

    static func read(_ path: String) throws(LoadError) -> Results {
        guard let data = FileManager.default.contents(atPath: path) else { throw LoadError("\(path) cannot be read") }
        do {
            return try JSONDecoder().decode(Results.self, from: data)
        } catch {
            throw LoadError("\(path) holds no results of conclave-bench: \(error)")
        }
    }
}

/// The results of one case on one group of servers, with all its repetitions.
struct Figure: Codable, Sendable {
    var name: String
    var section: String
    var text: String
    var subject: String
    var unit: String
    var moreIsBetter: Bool
    /// One value for each repetition.
    var values: [Double] = []
    /// Latencies, processor time and memory by name, with one value for each repetition.
    var details: [String: [Double]] = [:]
    /// The acknowledged writes in each slice of time of the last repetition, and the time of the failure.
    var timeline: Timeline?
    /// Descriptions of what went wrong. Operations that failed are not part of any figure.
    var problems: [String] = []
    /// Why the figure has no value, if the system cannot measure it.
    var omission: String?
    /// How long Apache's servers ran this case before it was measured.
    var warmUp: WarmUpTime?

    struct WarmUpTime: Codable, Sendable {
        var seconds: Double
        /// Whether the figure was still improving when the warm-up reached its time limit.
        var wasRising: Bool
    }

    struct Timeline: Codable, Sendable {
        var sliceMilliseconds: Double
        var failureAtMilliseconds: Double
        /// When the server was restarted or resumed.
        var returnAtMilliseconds: Double?
        var counts: [Int]
    }

    var median: Double? { Self.median(values) }

    /// The difference between the largest and the smallest value, as a share of the median.
    var spread: Double {
        guard let median, median > 0, let low = values.min(), let high = values.max() else { return 0 }
        return (high - low) / median
    }

    /// The noteworthy secondary figures in words, or an empty string if there are none.
    var also: String {
        let found: [(String, (Double) -> String)] = [
            ("fairness", { "fairness \(String(format: "%.2f", $0)) of 1" }),
            ("unanswered", { "\(ResultText.number($0)) writes refused or unanswered" }),
            ("calm_gap_ms", { "\(ResultText.number($0)) ms in the second before the failure" }),
            ("slowest_ms", { "\(ResultText.number($0)) ms for the slowest client" }),
            ("kept_bytes", { "\(ResultText.number($0)) B for each stay on the disk" }),
            ("memory_bytes", { "\(ResultText.number($0)) B for each in memory" }),
            ("cpu_percent", { "\(ResultText.number($0))% of a processor" }),
            ("server_cpu_ms", { "\(ResultText.number($0)) ms of processor time" }),
        ]
        var parts = found.compactMap { key, text in detail(key).map(text) }
        if let rate = detail("per_second"), let floor = detail("floor_per_second") {
            parts.append("\(ResultText.number(rate)) of \(ResultText.number(floor)) writes a second")
        }
        if let warmUp { parts.append("after a warm-up of \(Int(warmUp.seconds.rounded())) s") }
        if section == BenchCase.Section.rates.rawValue, let rate = detail("per_second") {
            parts.append("\(ResultText.number(rate)) answered a second")
            if let late = detail("late_p99_us") { parts.append("sent up to \(ResultText.number(late)) µs late (p99)") }
        }
        if section == BenchCase.Section.storage.rawValue, let bytes = detail("storage_bytes") {
            parts.append("\(ResultText.number(bytes)) B to storage, in whole pages")
        }
        if section == BenchCase.Section.recovery.rawValue, let resident = detail("resident_mb") {
            parts.append("\(ResultText.number(resident)) MB resident")
        }
        if section == BenchCase.Section.kernel.rawValue {
            for key in details.keys.sorted() {
                if let count = detail(key), count >= 0.005 { parts.append("\(key) \(ResultText.number(count))") }
            }
        }
        return parts.joined(separator: "; ")
    }

    func detail(_ name: String) -> Double? { details[name].flatMap(Self.median) }

    static func median(_ values: [Double]) -> Double? {
        guard !values.isEmpty else { return nil }
        let sorted = values.sorted()
        let middle = sorted.count / 2
        return sorted.count % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
    }
}
