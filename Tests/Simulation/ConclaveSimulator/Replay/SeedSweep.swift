/// Runs one cluster after another, each from its seed, under one profile of faults.
package struct SeedSweep<Server: SimulatedServer, Client: SimulatedClient>: Sendable {
    package let profile: FaultProfile
    package let serverSetup: Server.Setup
    package let clientSetup: Client.Setup
    /// Makes the options of a seed.
    package let options: @Sendable (UInt64) -> SimulationOptions

    package init(
        _ profile: FaultProfile, servers serverSetup: Server.Setup, clients clientSetup: Client.Setup,
        options: @escaping @Sendable (UInt64) -> SimulationOptions = SimulationOptions.drawn
    ) {
        self.profile = profile
        self.serverSetup = serverSetup
        self.clientSetup = clientSetup
        self.options = options
    }

    package func plan(seed: UInt64) -> FaultPlan {
        let options = options(seed)
        let plan = FaultPlan.drawn(seed: seed, profile: profile, safetyMilliseconds: options.safetyMilliseconds)
        if options.isEmbedded || options.hasRollouts {
            return plan.withLostVolumes(seed: seed, safetyMilliseconds: options.safetyMilliseconds)
        }
        return options.damagesDisks ? plan.withDamage(seed: seed, safetyMilliseconds: options.safetyMilliseconds) : plan
    }

    /// Runs the simulation for one seed.
    ///
    /// - Parameters:
    ///   - plan: a plan to use in place of the seed's own, for example a reduced one.
    ///   - keepsTrace: whether to record a readable trace, which is slow.
    ///   - traceLimit: how many of the newest lines of the trace are kept.
    package func run(
        seed: UInt64, plan: FaultPlan? = nil, keepsTrace: Bool = false, traceLimit: Int = 20_000
    ) -> RunReport {
        var simulation = Simulation<Server, Client>(
            options(seed), plan: plan ?? self.plan(seed: seed), servers: serverSetup, clients: clientSetup)
        if keepsTrace { simulation.keepTrace(limit: max(1, traceLimit)) }
        return simulation.run()
    }

    /// Runs all the seeds, or stops at the first failure if `stopsAtFailure` is set.
    package func run(_ seeds: some Sequence<UInt64>, stopsAtFailure: Bool = false) -> SweepReport {
        var report = SweepReport()
        for seed in seeds {
            let run = run(seed: seed)
            report.add(run)
            if stopsAtFailure, run.violation != nil { break }
        }
        return report
    }

    /// Returns the smallest plan found that still violates the same invariant.
    package func reduce(_ report: RunReport, runLimit: Int = 300) -> FaultPlan {
        guard let rule = report.violation?.rule else { return report.plan }
        return PlanReducer(runLimit: runLimit).reduce(report.plan) { plan in
            run(seed: report.options.seed, plan: plan).violation?.rule == rule
        }
    }
}
