/// Formats the command that reproduces a failed run.
package struct ReplayCommand: Sendable {
    /// The test that runs a single seed, as `--filter` knows it.
    package let filter: String
    /// The commit of the sources, or an empty string if it is unknown.
    package let commit: String

    /// The names of the environment variables that choose a run.
    package static let seedVariable = "CONCLAVE_SIMULATION_SEED"
    package static let profileVariable = "CONCLAVE_SIMULATION_PROFILE"
    package static let seedsVariable = "CONCLAVE_SIMULATION_SEEDS"

    package init(filter: String, commit: String) {
        self.filter = filter
        self.commit = commit
    }

    package func text(_ report: RunReport, profile: String) -> String {
        let source = commit.isEmpty ? "" : "git checkout \(commit) && "
        let violation = report.violation.map { "\($0)" } ?? "no promise was broken"
        return """
            \(violation)
            seed \(report.options.seed), profile \(profile), \(report.plan.faults.count) faults planned, \
            trace \(report.digest)
            again: \(source)\(Self.seedVariable)=\(report.options.seed) \(Self.profileVariable)=\(profile) \
            .ci/test SweepTests --filter \(filter)
            """
    }
}
