import ConclaveCore

/// The phases of a run, from fault injection to quiescence, and what the cluster must achieve in each.
extension Simulation {
    /// The interval, in nanoseconds, at which the cluster is checked while it heals and settles.
    private static var lookEvery: Int64 { 20_000_000 }

    mutating func advancePhase() {
        switch phase {
        case .safety: heal()
        case .healing:
            if isHealed {
                healedAfter = world.time - healingBegan
                phase = .settling
                phaseDeadline = world.time + options.settlingMilliseconds * 1_000_000
                for process in world.processes.indices.dropFirst(options.servers) {
                    world.current = process
                    clients[process - options.servers]?.finish(world: &world)
                    attend(process)
                }
            } else if needsOperator {
                endWithoutQuorum()
            } else if world.time >= phaseDeadline {
                world.fail(Violation("a healed cluster serves again", whatIsMissing, time: world.time))
            }
        case .settling:
            if isSettled {
                phase = .done
            } else if world.time >= phaseDeadline {
                world.fail(Violation("a healed cluster comes to agree", whatIsMissing, time: world.time))
            }
        case .done: return
        }
        if world.time >= phaseDeadline { phase = .done }
        if phase != .done { world.queue.plan(.phase, 0, stamp: 0, at: world.time + Self.lookEvery) }
    }

    /// Ends all faults at once and restarts every process that is down. Pauses and stalls have already ended by now.
    private mutating func heal() {
        phase = .healing
        healingBegan = world.time
        phaseDeadline = world.time + options.healingMilliseconds * 1_000_000
        world.current = 0
        world.note("HEALING")
        for index in activeFaults.keys.sorted() { end(fault: index) }
        finishRollout()
        world.reach.mendAll()
        world.releaseBlocked()
        for process in world.processes.indices {
            world.processes[process].storageDelay = 0
            world.processes[process].crashesToCome = 0
            world.processes[process].crashInRecovery = nil
            world.processes[process].readFailureAtStart = nil
            if world.processes[process].isUp {
                // A fault that has not struck yet must not strike now.
                if isServer.contains(process) {
                    servers[process]?.disk.failures = [:]
                    servers[process]?.disk.readFailures = [:]
                    servers[process]?.disk.crashAtOperation = nil
                }
            } else {
                world.queue.plan(
                    .restart, process, stamp: 0, at: world.time + world.networkRandom.below(100_000_000))
            }
        }
        writesBeforeHealing = clients.map { ($0?.answeredWrites ?? 0, $0?.sentWrites) }
    }

    private var mustServe: [Int] {
        isServer.filter { !options.resizes && !options.hasRollouts || world.voters >> UInt64($0) & 1 == 1 }
    }
    private var isResized: Bool { world.rollout?.isComplete ?? (!options.resizes || world.view.resizings >= 3) }

    /// Whether there is a leader that all servers follow, and no client still owes a write.
    private var isHealed: Bool {
        guard isResized, world.view.leader != nil, mustServe.allSatisfy({ world.view.servers[$0].applied != nil })
        else {
            return false
        }
        return !clients.indices.contains(where: owesWrite)
    }

    /// Whether the client has had no write answered since healing began. At the deadline, that counts only if it has
    /// sent one. A client that cannot send at all is still found, because `finish(world:)` demands a last write.
    private func owesWrite(_ index: Int) -> Bool {
        let (client, before) = (clients[index], writesBeforeHealing[index])
        guard client?.answeredWrites ?? 0 <= before.answered else { return false }
        return world.time < phaseDeadline || before.sent == nil || client?.sentWrites != before.sent
    }

    /// Whether all clients have finished and all servers have applied the whole committed history.
    private var isSettled: Bool {
        guard clients.allSatisfy({ $0?.isFinished ?? false }), world.view.leader != nil else { return false }
        return mustServe.allSatisfy { world.view.servers[$0].applied == world.view.committedTip }
    }

    private var whatIsMissing: String {
        var missing: [String] = []
        if world.view.leader == nil { missing.append("no leader") }
        if !isResized, let rollout = world.rollout {
            let (inForce, target) = (rollout.inForce.map(\.description), rollout.target.map(\.description))
            missing.append(
                "the members are \(inForce.sorted()) for \(target.sorted()), with \(rollout.clients.count) clients")
        } else if !isResized {
            missing.append("only \(world.view.resizings) changes of the ensemble")
        }
        for server in mustServe {
            let view = world.view.servers[server]
            guard world.processes[server].isUp else {
                missing.append("server \(server + 1) is down")
                continue
            }
            guard let applied = view.applied else {
                missing.append("server \(server + 1) does not serve")
                continue
            }
            if applied != world.view.committedTip {
                missing.append(
                    "server \(server + 1) is at \(world.view.tree[applied].zxid), not at \(world.view.lastCommitted)")
            }
        }
        for client in clients.indices {
            if phase == .healing, owesWrite(client) {
                missing.append("client \(client + 1) has had no write answered")
            } else if phase == .settling, clients[client]?.isFinished != true {
                missing.append("client \(client + 1) \(clients[client]?.unfinished ?? "is down")")
            }
        }
        return missing.joined(separator: ", ")
    }

    // MARK: The end

    /// Checks the combined history of everything that the clients saw.
    mutating func judgeHistory() {
        let testimony = RunEvidence<Client>(
            options: options, committed: world.view.committedEntries, witnesses: witnesses,
            faults: world.faultCounts)
        let judge = HistoryJudge<Client.Model>(
            committed: testimony.committed, records: testimony.witnesses.map(\.record))
        if let broken = judge.judge() {
            return world.fail(Violation(broken.rule, broken.detail, time: world.time))
        }
        let verdict = Client.judge(testimony)
        tallies.merge(verdict.tallies, uniquingKeysWith: +)
        if let broken = verdict.broken { world.fail(Violation(broken.rule, broken.detail, time: world.time)) }
    }

    private var witnesses: [RunEvidence<Client>.Witness] {
        killedClients
            + clients.compactMap { client in
                client.map { .init(record: $0.record, journal: $0.journal, isAlive: true) }
            }
    }

    func report() -> RunReport {
        var report = RunReport(options: options, plan: plan)
        report.violation = world.violation
        report.digest = world.digest
        report.events = eventCount
        report.simulatedMilliseconds = world.time / 1_000_000
        report.healedAfterMilliseconds = healedAfter / 1_000_000
        report.elections = world.view.elections
        report.committed = world.view.committedEntries.count
        report.faults = world.faultCounts
        report.answeredWrites = buriedWrites + clients.reduce(0) { $0 + ($1?.answeredWrites ?? 0) }
        report.tallies = tallies
        if options.physics != nil { report.tallies["failovers"] = world.stability.failovers }
        if options.resizes { report.tallies["changes of the ensemble"] = world.view.resizings }
        report.tallies.merge(world.rollout?.tallies ?? [:], uniquingKeysWith: +)
        if options.damagesDisks || options.isEmbedded {
            report.tallies["servers healed by a leader"] = world.view.healings.byLeader
            report.tallies["logs mended"] = world.view.healings.byEntries
        }
        for record in witnesses.map(\.record) {
            report.operations += record.operations.count
            report.unknown += record.operations.count { $0.answer == nil }
            report.watches += record.watches.count
        }
        report.trace = world.trace
        return report
    }
}
