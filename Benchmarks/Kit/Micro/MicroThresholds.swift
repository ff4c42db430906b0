import Foundation

/// What one micro benchmark counted, per operation.
package struct MicroCounts: Equatable, Sendable {
    package let name: String
    /// `nil` if this machine has no means of counting instructions.
    package var instructions: Double?
    package var allocations: Double?

    package init(name: String, instructions: Double?, allocations: Double?) {
        self.name = name
        self.instructions = instructions
        self.allocations = allocations
    }
}

/// The committed limits of the micro benchmarks, and the check of counts against them.
///
/// The file has one line for each benchmark, with its name and its instructions and allocations per operation. Lines
/// that begin with `#` are comments. The line `platform NAME` says on which platform the instructions were counted,
/// because the counts of different processors cannot be compared.
package struct MicroThresholds: Equatable, Sendable {
    package struct Limit: Equatable, Sendable {
        package let name: String
        package let instructions: Double
        package let allocations: Double
    }

    package let platform: String
    package let limits: [Limit]

    /// The factor by which a new limit exceeds the count, because compilers and libraries shift the counts a little.
    static let slack = 1.05
    /// A count below this share of its limit has improved so much that the limit no longer guards it.
    static let improvement = 0.8

    package init(_ text: String) throws(LoadError) {
        var platform: String?
        var limits: [Limit] = []
        for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let words = line.split(separator: " ").map(String.init)
            guard let first = words.first, !first.hasPrefix("#") else { continue }
            if first == "platform", words.count == 2 {
                platform = words[1]
                continue
            }
            guard words.count == 3, let instructions = Double(words[1]), let allocations = Double(words[2]),
                !limits.contains(where: { $0.name == first })
            else {
                throw LoadError("line \(index + 1) of the thresholds is not a new NAME INSTRUCTIONS ALLOCATIONS")
            }
            limits.append(Limit(name: first, instructions: instructions, allocations: allocations))
        }
        guard let platform else { throw LoadError("the thresholds do not say for which platform they are") }
        self.platform = platform
        self.limits = limits
    }

    /// New limits, a little above what was counted.
    package init(platform: String, counts: [MicroCounts]) {
        self.platform = platform
        limits = counts.map { count in
            Limit(
                name: count.name, instructions: ((count.instructions ?? 0) * Self.slack).rounded(.up),
                // Keep fractions, which come from growing buffers. One whole allocation more per operation is always a
                // real change.
                allocations: ((count.allocations ?? 0) * Self.slack * 100).rounded(.up) / 100)
        }
    }

    package var text: String {
        let width = (limits.map(\.name.count).max() ?? 0) + 2
        var lines = [
            "# Limits of the micro benchmarks per operation: name, instructions, allocations. Written by",
            "# `MicroBenchmarks update`, \(Int(((Self.slack - 1) * 100).rounded()))% above what was counted;"
                + " `MicroBenchmarks check` compares.",
            "platform \(platform)",
        ]
        for limit in limits {
            let name = limit.name + String(repeating: " ", count: width - limit.name.count)
            let instructions = String(format: "%9.0f", limit.instructions)
            lines.append("\(name)\(instructions) \(String(format: "%8.2f", limit.allocations))")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// The result of comparing the counts with the limits.
    package struct Judgement: Equatable, Sendable {
        /// The limits that were exceeded, the cases without a limit, and the limits without a case.
        package var failures: [String] = []
        /// What was not compared, and limits that have become too generous.
        package var notes: [String] = []
    }

    /// - Parameter isPart: whether only some of the cases were counted, so that limits may lack a count.
    package func judge(_ counts: [MicroCounts], on platform: String, isPart: Bool = false) -> Judgement {
        var judgement = Judgement()
        let comparesInstructions = platform == self.platform
        if !comparesInstructions {
            judgement.notes.append("the limits are for \(self.platform): instructions were not compared")
        } else if counts.contains(where: { $0.instructions == nil }) {
            judgement.notes.append("instructions were not counted and not compared")
        }
        if counts.contains(where: { $0.allocations == nil }) {
            judgement.notes.append("allocations cannot be counted here and were not compared")
        }
        for count in counts {
            guard let limit = limits.first(where: { $0.name == count.name }) else {
                judgement.failures.append("\(count.name) has no limit")
                continue
            }
            if comparesInstructions {
                compare(count.name, "instructions", count.instructions, limit.instructions, &judgement)
            }
            compare(count.name, "allocations", count.allocations, limit.allocations, &judgement)
        }
        for limit in limits where !isPart && !counts.contains(where: { $0.name == limit.name }) {
            judgement.failures.append("\(limit.name) has a limit and is not there")
        }
        return judgement
    }

    private func compare(
        _ name: String, _ what: String, _ count: Double?, _ limit: Double, _ judgement: inout Judgement
    ) {
        guard let count else { return }
        let (found, allowed) = (String(format: "%.2f", count), String(format: "%.2f", limit))
        if count > limit {
            let share = limit > 0 ? String(format: ", %.0f%% too many", (count / limit - 1) * 100) : ""
            // Rounding would hide a small excess, such as one allocation in a thousand operations.
            let shown = found == allowed ? "\(count)" : found
            judgement.failures.append("\(name): \(shown) \(what), the limit is \(allowed)\(share)")
        } else if count < limit * Self.improvement, limit - count >= 1 {
            judgement.notes.append("\(name): \(found) \(what), far below the limit of \(allowed): lower it")
        }
    }
}
