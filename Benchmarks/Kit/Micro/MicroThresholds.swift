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

    fileprivate func row(withInstructions: Bool = true) -> CountLimits.Row {
        .init(name: name, values: [withInstructions ? instructions : nil, allocations])
    }
}

/// The ``CountLimits`` of the micro benchmarks: instructions and allocations per operation.
///
/// The line `platform NAME` says on which platform the instructions were counted, because the counts of different
/// processors cannot be compared.
package struct MicroThresholds: Equatable, Sendable {
    /// Fractions of an allocation come from growing buffers. One whole allocation more is always a real change.
    private static let columns = [CountLimits.Column("instructions", places: 0), .init("allocations", places: 2)]
    private static let platformPrefix = "platform "

    package let platform: String
    package let limits: CountLimits

    package init(_ text: String) throws(LoadError) {
        let lines = text.split(separator: "\n")
        guard let platform = lines.first(where: { $0.hasPrefix(Self.platformPrefix) }) else {
            throw LoadError("the thresholds do not say for which platform they are")
        }
        self.platform = String(platform.dropFirst(Self.platformPrefix.count))
        limits = try CountLimits(Self.columns, lines: lines.filter { $0 != platform })
    }

    /// New limits, a little above what was counted.
    package init(platform: String, counts: [MicroCounts]) {
        self.platform = platform
        limits = CountLimits(Self.columns, above: counts.map { $0.row() })
    }

    package var text: String {
        let head = [
            "# Limits of the micro benchmarks per operation: name, instructions, allocations. Written by",
            "# `MicroBenchmarks update`, \(CountLimits.slackPercent)% above what was counted; `MicroBenchmarks check` compares.",
            Self.platformPrefix + platform,
        ]
        return (head + limits.lines).joined(separator: "\n") + "\n"
    }

    /// - Parameter isPart: whether only some of the cases were counted, so that limits may lack a count.
    package func judge(_ counts: [MicroCounts], on platform: String, isPart: Bool = false) -> CountLimits.Judgement {
        var notes: [String] = []
        if platform != self.platform {
            notes.append("the limits are for \(self.platform): instructions were not compared")
        } else if counts.contains(where: { $0.instructions == nil }) {
            notes.append("instructions were not counted and not compared")
        }
        if counts.contains(where: { $0.allocations == nil }) {
            notes.append("allocations cannot be counted here and were not compared")
        }
        var judgement = limits.judge(counts.map { $0.row(withInstructions: platform == self.platform) }, isPart: isPart)
        judgement.notes = notes + judgement.notes
        return judgement
    }
}
