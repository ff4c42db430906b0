import ConclaveCore

/// Everything that is known at the end of a run. Clients that check more than requests and answers get it to judge.
package struct RunEvidence<Client: SimulatedClient> {
    package struct Witness {
        package let record: ClientRecord<Client.Model.Request, Client.Model.Response, Client.Model.WatchKey>
        package let journal: Client.Journal
        /// Whether the client was still running at the end of the run.
        package let isAlive: Bool
    }

    package let options: SimulationOptions
    /// The committed history, in order.
    package let committed: [LogEntry]
    /// The clients that were killed, followed by the live clients in the order of their indices.
    package let witnesses: [Witness]
    /// How often each kind of fault occurred.
    package let faults: FaultCounts
}

/// The result of a client's own checks.
package struct Verdict: Sendable {
    /// The first violation: the name of the rule, and what was found.
    package var broken: (rule: String, detail: String)?
    /// Counters that show whether the run did anything worth checking.
    package var tallies: [String: Int]

    package init(broken: (rule: String, detail: String)? = nil, tallies: [String: Int] = [:]) {
        self.broken = broken
        self.tallies = tallies
    }
}
