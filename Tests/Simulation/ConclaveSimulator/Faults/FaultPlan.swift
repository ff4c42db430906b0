import ConclaveCore

/// The server that a fault hits. The target is resolved when the fault begins.
package enum FaultTarget: Sendable, Equatable {
    /// The server with this index, modulo the number of servers.
    case server(Int)
    /// The leader at that moment, or server 1 if there is no leader.
    case leader
}

/// One thing that goes wrong, and for how long.
package struct PlannedFault: Sendable, Equatable {
    package var kind: FaultKind
    /// When the fault begins, counted from the start of the run.
    package var atMilliseconds: Int64
    /// The time until the path is mended, or the process is restarted or resumed. The healing phase cuts it short.
    package var lastsMilliseconds: Int64
    package var target: FaultTarget
    /// Random bits for all other choices, such as the peer, the sides of a split or the survivors of a crash.
    package var choice: UInt64

    package init(
        _ kind: FaultKind, atMilliseconds: Int64, lastsMilliseconds: Int64, target: FaultTarget, choice: UInt64
    ) {
        self.kind = kind
        self.atMilliseconds = atMilliseconds
        self.lastsMilliseconds = lastsMilliseconds
        self.target = target
        self.choice = choice
    }
}

/// All faults of one run, as data, so that the plan can be printed, changed and reduced.
package struct FaultPlan: Sendable, Equatable {
    /// The faults, sorted by time.
    package var faults: [PlannedFault]
    /// The kinds of fault that may also begin whenever a process sets ``World/invitesFault``.
    package var invited: [FaultKind] = []

    package static let none = FaultPlan(faults: [])

    package init(faults: [PlannedFault], invited: [FaultKind] = []) { (self.faults, self.invited) = (faults, invited) }

    /// Draws a plan.
    ///
    /// Each seed uses only some of the profile's kinds of fault, at its own rate. Such runs differ more from each other
    /// than runs with a little of everything ("swarm testing": Groce and others, ISSTA 2012).
    package static func drawn(seed: UInt64, profile: FaultProfile, safetyMilliseconds: Int64) -> FaultPlan {
        var random = SeededRandom(seed: seed ^ 0x6661_756C_7473_2121)
        if profile == .absences { return absences(using: &random, safetyMilliseconds) }
        if profile == .handOvers { return FaultPlan(faults: [], invited: profile.kinds) }
        if profile == .physics { return withPhysics(using: &random, safetyMilliseconds) }
        if profile == .slowDisks { return withSlowDisks(using: &random) }
        if profile == .expiries { return expiries(using: &random, safetyMilliseconds) }
        if profile == .leaders { return leaders(using: &random, safetyMilliseconds) }
        if profile == .lastWords { return lastWords(using: &random, safetyMilliseconds) }
        if profile == .synchronisations { return synchronisations(using: &random, safetyMilliseconds) }
        var kinds = profile.kinds.filter { _ in random.chance(perMille: profile.kindsPerMille) }
        if kinds.isEmpty, !profile.kinds.isEmpty { kinds = [profile.kinds[random.index(below: profile.kinds.count)]] }
        guard !kinds.isEmpty else { return .none }
        let interval = random.magnitude(profile.intervalMilliseconds)
        let longest = random.magnitude(profile.durationMilliseconds)
        let aimsAtLeader = random.between(0...700)
        var faults: [PlannedFault] = []
        var time = random.below(interval * 2)
        while time < safetyMilliseconds, faults.count < profile.limit {
            faults.append(
                PlannedFault(
                    kinds[random.index(below: kinds.count)], atMilliseconds: time,
                    lastsMilliseconds: random.magnitude(1...longest),
                    target: random.chance(perMille: aimsAtLeader)
                        ? .leader : .server(Int(random.below(64))),
                    choice: random.next()))
            time += 1 + random.below(interval * 2)
        }
        return FaultPlan(faults: faults)
    }

    func withDamage(seed: UInt64, safetyMilliseconds: Int64) -> FaultPlan {
        let damage = Self.drawn(seed: ~seed, profile: .damage, safetyMilliseconds: safetyMilliseconds)
        return FaultPlan(
            faults: (faults + damage.faults).sorted { $0.atMilliseconds < $1.atMilliseconds }, invited: invited)
    }

    /// Adds the loss of `seed % 3` volumes. In half of these plans, another server is away when the empty ones return.
    func withLostVolumes(seed: UInt64, safetyMilliseconds: Int64) -> FaultPlan {
        var random = SeededRandom(seed: seed ^ 0x766F_6C75_6D65_7321)
        let (count, first) = (Int(seed % 3), random.index(below: 60))
        let start = random.between(safetyMilliseconds / 5...safetyMilliseconds / 2)
        var faults = faults
        for server in first..<first + count {
            faults.append(
                PlannedFault(
                    .emptyDisk, atMilliseconds: start + random.magnitude(1...1_500),
                    lastsMilliseconds: random.magnitude(5...800), target: .server(server), choice: 0))
        }
        if count > 0, random.chance(perMille: 500) {
            let kinds: [FaultKind] = [.kill, .pause, .isolate]
            faults.append(
                PlannedFault(
                    kinds[random.index(below: kinds.count)], atMilliseconds: start,
                    lastsMilliseconds: random.between(1_000...3_000), target: .server(first + count), choice: 0))
        }
        return FaultPlan(faults: faults.sorted { $0.atMilliseconds < $1.atMilliseconds }, invited: invited)
    }

    /// Each leader in turn is cut off or paused for long enough to be replaced. A change of clock drift precedes each
    /// of these faults.
    private static func leaders(using random: inout SeededRandom, _ safetyMilliseconds: Int64) -> FaultPlan {
        var faults: [PlannedFault] = []
        var time = random.between(300...700)
        while time < safetyMilliseconds {
            let lasts = random.between(600...1_200)
            for kind: FaultKind in [.drift, random.chance(perMille: 700) ? .isolateFromServers : .pause] {
                faults.append(
                    PlannedFault(
                        kind, atMilliseconds: time, lastsMilliseconds: lasts, target: .leader, choice: random.next()))
            }
            time += lasts + random.between(200...700)
        }
        return FaultPlan(faults: faults)
    }

    /// Each leader in turn loses its path to one server, and goes down shortly afterwards.
    private static func lastWords(using random: inout SeededRandom, _ safetyMilliseconds: Int64) -> FaultPlan {
        var faults: [PlannedFault] = []
        func add(_ kind: FaultKind, at time: Int64, lasting: Int64) {
            faults.append(
                PlannedFault(
                    kind, atMilliseconds: time, lastsMilliseconds: lasting, target: .leader, choice: random.next()))
        }
        var time = random.between(300...700)
        while time < safetyMilliseconds {
            let (lead, lasts) = (random.between(20...250), random.between(900...1_200))
            add(.cutBothWays, at: time, lasting: lead + lasts)
            add(random.chance(perMille: 500) ? .kill : .powerLoss, at: time + lead, lasting: lasts)
            time += lead + lasts + random.between(300...700)
        }
        return FaultPlan(faults: faults)
    }

    /// Clients are paused or cut off for about a session timeout. The network is slowed down just before, so that
    /// answers are in flight.
    private static func expiries(using random: inout SeededRandom, _ safetyMilliseconds: Int64) -> FaultPlan {
        var faults: [PlannedFault] = []
        func add(_ kind: FaultKind, at time: Int64, lasting range: ClosedRange<Int64>) {
            faults.append(
                PlannedFault(
                    kind, atMilliseconds: time, lastsMilliseconds: random.between(range), target: .server(0),
                    choice: random.next()))
        }
        for time in stride(from: 600, to: safetyMilliseconds, by: 700) {
            add(.slowNetwork, at: time, lasting: 50...150)
            add(random.chance(perMille: 500) ? .pauseClient : .isolateClient, at: time + 100, lasting: 700...4_500)
        }
        return FaultPlan(faults: faults)
    }

    /// One of three servers misses some writes, and the other two crash. The lagging server returns with one of them,
    /// and both crash at about the time when it catches up. It then meets the third server first.
    private static func synchronisations(using random: inout SeededRandom, _ safetyMilliseconds: Int64) -> FaultPlan {
        var faults: [PlannedFault] = []
        func away(_ server: Int, from start: Int64, to end: Int64) {
            faults.append(
                PlannedFault(
                    random.chance(perMille: 500) ? .kill : .powerLoss, atMilliseconds: start,
                    lastsMilliseconds: end - start, target: .server(server % 3), choice: random.next()))
        }
        var time = random.between(400...800)
        while time < safetyMilliseconds {
            let lagging = random.index(below: 3)
            let leading = lagging + 1 + random.index(below: 2)
            let third = 2 * lagging + 3 - leading
            let outage = time + random.between(50...400)
            let back = outage + random.between(10...100)
            let crash = back + random.between(50...600)
            away(lagging, from: time, to: back)
            away(leading, from: outage, to: back)
            away(third, from: outage, to: crash + 10)
            away(lagging, from: crash, to: crash + 10)
            away(leading, from: crash, to: crash + 800)
            time = crash + random.between(1_200...1_600)
        }
        return FaultPlan(faults: faults.sorted { $0.atMilliseconds < $1.atMilliseconds })
    }

    /// Two servers go down one after the other, and return in the opposite order. The leader goes down just before the
    /// first of them returns, so that this server begins in an epoch without transactions. The leader goes down again
    /// before the second one returns. A server that has only just caught up may therefore have to synchronise the
    /// server that was away longest.
    private static func absences(using random: inout SeededRandom, _ safetyMilliseconds: Int64) -> FaultPlan {
        var faults: [PlannedFault] = []
        var time = random.between(300...1_000)
        while time < safetyMilliseconds {
            let first = Int(random.below(64))
            // Usually pick the last of three or five servers, because it becomes the next leader if it has caught up.
            let second = random.chance(perMille: 700) ? 14 : first + 1 + Int(random.below(3))
            let gone = time + random.between(50...500)
            let back = gone + random.between(300...1_500)
            let after = back + random.between(100...800)
            func away(_ target: FaultTarget, from start: Int64, to end: Int64) {
                let kind: FaultKind = random.chance(perMille: 700) ? .kill : .powerLoss
                faults.append(
                    PlannedFault(
                        kind, atMilliseconds: start, lastsMilliseconds: end - start, target: target,
                        choice: random.next()))
            }
            away(.server(first), from: time, to: after + random.between(50...600))
            away(.server(second), from: gone, to: back)
            away(.leader, from: back - random.between(0...60), to: back + random.between(10...300))
            away(.leader, from: after, to: after + random.between(300...1_500))
            time = after + random.between(800...2_500)
        }
        faults.sort { $0.atMilliseconds < $1.atMilliseconds }
        return FaultPlan(faults: faults)
    }
}

/// Which faults are allowed, and how many.
package struct FaultProfile: Sendable, Equatable {
    package var name: String
    package var kinds: [FaultKind]
    /// The probability, per mille, that a seed uses a given kind.
    package var kindsPerMille: Int64 = 350
    /// The range from which a seed draws its average time between faults.
    package var intervalMilliseconds: ClosedRange<Int64> = 100...3_000
    package var durationMilliseconds: ClosedRange<Int64> = 20...6_000
    /// The maximum number of faults in a plan.
    package var limit = 80

    package init(_ name: String, _ kinds: [FaultKind]) {
        self.name = name
        self.kinds = kinds
    }

    package static let none = FaultProfile("none", [])
    /// Every fault that a server must survive without help.
    package static let everything = FaultProfile(
        "everything", FaultKind.allCases.filter { !FaultKind.damage.contains($0) })
    package static let network = FaultProfile("network", FaultKind.network)
    package static let disks = FaultProfile(
        "disks", FaultKind.disks + [.kill, .powerLoss, .powerLossAll, .killInStorage, .powerLossInStorage])
    package static let clocks = FaultProfile("clocks", FaultKind.clocks + [.pause, .pauseClient, .cutClient, .isolate])

    /// Crashes in quick succession, so that some hit a server that is still catching up.
    package static let crashes: FaultProfile = {
        var profile = FaultProfile(
            "crashes",
            [
                .kill, .killAll, .powerLoss, .powerLossAll, .restartLoop, .killInStorage, .powerLossInStorage,
                .crashInRecovery, .isolateFromServers,
            ])
        profile.kindsPerMille = 600
        profile.intervalMilliseconds = 30...1_000
        profile.durationMilliseconds = 5...1_500
        return profile
    }()

    /// Long silences, in which sessions expire, and the faults that make client and server disagree about a session.
    package static let sessions: FaultProfile = {
        var profile = FaultProfile(
            "sessions",
            [
                .isolateFromServers, .isolate, .mute, .deafen, .cutOneWay, .pause, .pauseClient, .isolateClient,
                .cutClient, .drift, .slowNetwork, .slowProcess, .stallConnection, .killClient,
            ])
        profile.intervalMilliseconds = 400...4_000
        profile.durationMilliseconds = 1_000...10_000
        return profile
    }()

    /// Long absences of several servers, in a particular order: see ``FaultPlan``.
    package static let absences = FaultProfile("absences", [.kill, .powerLoss])

    /// Leaders that are replaced while their clients still send them requests: see ``FaultPlan``.
    package static let leaders = FaultProfile("leaders", [.isolateFromServers, .pause, .drift])

    /// Leaders whose last messages reach only some of their followers: see ``FaultPlan``.
    package static let lastWords = FaultProfile("last-words", [.cutBothWays, .kill, .powerLoss])

    /// Clients that return at about the moment at which their sessions expire: see ``FaultPlan``.
    package static let expiries = FaultProfile("expiries", [.slowNetwork, .pauseClient, .isolateClient])

    /// Crashes in the middle of a new leader's first synchronisation: see ``FaultPlan``.
    package static let synchronisations = FaultProfile("synchronisations", [.kill, .powerLoss])

    /// Leaders, connections and sessions that are lost between the sending of a lock's release and its commit. The
    /// kinds that can lose an announced release are listed several times, so that they are drawn more often.
    package static let handOvers = FaultProfile(
        "hand-overs",
        [
            .kill, .powerLoss, .powerLossAll, .isolateFromServers, .mute, .pause, .resetProcess, .resetEverything,
            .isolateClient, .cutClient, .pauseClient, .killClient, .powerLossAll, .powerLossAll, .isolateFromServers,
            .isolateFromServers, .mute, .mute,
        ])

    /// For runs with ``Physics``, in which a quorum is always healthy: see ``Stability``.
    package static let physics = FaultProfile("physics", [.kill, .pause, .slowProcess])
    /// For runs with ``SlowSyncs``.
    package static let slowDisks = FaultProfile("slow-disks", [.kill, .pause])

    /// Disk damage, which is added to the faults of another profile: see ``SimulationOptions/damagesDisks``.
    fileprivate static let damage: FaultProfile = {
        var profile = FaultProfile("damage", FaultKind.damage)
        profile.kindsPerMille = 600
        profile.intervalMilliseconds = 150...1_000
        profile.durationMilliseconds = 5...800
        return profile
    }()

    /// The profiles that every cluster must withstand.
    package static let all: [FaultProfile] = [
        .none, .everything, .network, .disks, .clocks, .crashes, .sessions, .absences,
    ]

    package static func named(_ name: String) -> FaultProfile? {
        (all + [.leaders, .lastWords, .expiries, .synchronisations, .handOvers, .physics, .slowDisks]).first {
            $0.name == name
        }
    }
}
