import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// A monitor has said that a member is not alive.
struct Suspicion: Sendable {
    let path: String
    let health: HeartbeatMonitor.Health
    /// The ``ConnectedTime/total`` of the monitor's process at that moment.
    let connected: Int64
    let seenAt: Zxid
}

/// Every client is both a member, which sends beats and occasionally hangs, and a monitor of all members.
struct HeartbeatWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private var program: Program { play.program }
    private var group: Group { Group(play.sessions, at: place.path) }

    func run() async {
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await program.busy { await beat() } }
            tasks.addTask { await play.untilTheEnd { _ = await play.judged { try await monitor() } } }
        }
    }

    private func beat() async {
        while !play.isOver, await program.pause(20) {
            let name = "m\(program.runtime.random())"
            guard let member = await play.judged({ try await group.join(as: name, timeout: .seconds(1)) }) else {
                continue
            }
            while member.isMember, program.chance({ $0.chance(perMille: 980) }) {
                let hangs = program.chance { $0.chance(perMille: 30) }
                guard await program.pause(hangs ? place.deadMilliseconds * 2 : place.suspectMilliseconds / 3) else {
                    break
                }
                _ = await play.judged { try await member.beat() }
            }
            await member.leave()
        }
    }

    private func monitor() async throws {
        let suspect = Duration.milliseconds(place.suspectMilliseconds)
        let dead = Duration.milliseconds(place.deadMilliseconds)
        guard program.planted == .countsOutage else {
            let monitor = HeartbeatMonitor(play.sessions, at: place.path, suspectAfter: suspect, deadAfter: dead)
            for try await report in monitor.reports { note(report.changed) }
            return
        }
        var judge = FailureDetector(suspectAfter: suspect, deadAfter: dead)
        let start = program.process.now
        while await program.pause(place.suspectMilliseconds / 4) {
            guard let members = await play.judged({ try await group.members() }) else { continue }
            note(judge.observe(members, at: program.process.now.duration(since: start)))
        }
    }

    private func note(_ changed: [HeartbeatMonitor.Health]) {
        for health in changed where health.condition != .alive {
            program.journal.suspicions.append(
                .init(
                    path: place.path, health: health, connected: program.journal.connected.total,
                    seenAt: program.newestAnswer))
        }
    }
}

extension Scenario.Place {
    var suspectMilliseconds: Int64 { 100 + 100 * Int64(limit) }
    var deadMilliseconds: Int64 { suspectMilliseconds * 3 / 2 }
}
