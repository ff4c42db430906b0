import BenchmarkKit
import ConclaveSystem
import Foundation

/// Cases that measure the time from the start of a process until it is useful.
extension BenchCase {
    static func startUp(_ arguments: BenchArguments) -> [BenchCase] {
        [0, arguments.treeNodes].map { nodes in
            BenchCase(
                name: "start-\(nodes)", section: .recovery,
                text:
                    "time to start with \(ResultText.grouped(nodes)) nodes after a shutdown and acknowledge a write",
                unit: "ms", moreIsBetter: false, isQuick: false, needsOwnServers: true, roundsAtMost: 1
            ) { target in
                try await target.withFreshServers(1) { try restart($0, nodes: nodes) { $0.stop() } }
            }
        }
    }

    static func recovery(_ arguments: BenchArguments) -> [BenchCase] {
        let nodes = arguments.treeNodes
        let followed = arguments.isQuick ? 20_000 : 200_000
        return [
            BenchCase(
                name: "restart-\(nodes)", section: .recovery,
                text:
                    "time to start with \(ResultText.grouped(nodes)) nodes after a crash and acknowledge a write",
                unit: "ms", moreIsBetter: false, isQuick: true, needsOwnServers: true, roundsAtMost: 1
            ) { target in
                try await target.withFreshServers(1) { try restart($0, nodes: nodes) { $0.signal(SIGKILL, 0) } }
            },
            BenchCase(
                name: "catch-up-diff", section: .recovery,
                text: "time for a killed follower to restart and catch up on \(missed) writes",
                unit: "ms", moreIsBetter: false, isQuick: true, needsOwnServers: true, roundsAtMost: 1
            ) { target in
                try await target.withFreshServers(3) { try catchUp($0, nodes: followed, losesHistory: false) }
            },
            BenchCase(
                name: "catch-up-snapshot", section: .recovery,
                text:
                    "time for a follower to start with an empty disk and receive \(ResultText.grouped(followed)) nodes",
                unit: "ms", moreIsBetter: false, isQuick: true, needsOwnServers: true, roundsAtMost: 1
            ) { target in
                try await target.withFreshServers(3) { try catchUp($0, nodes: followed, losesHistory: true) }
            },
        ]
    }

    /// The number of writes that the follower misses. They fit into the leader's memory, where both Apache's server and
    /// Conclave keep 500.
    private static let missed = 400
    private static let repetitions = 3

    private static func restart(_ target: Target, nodes: Int, after end: (ServerGroup) -> Void) throws -> Sample {
        let group = target.group
        _ = try Fill(engine: try target.engine(), nodes: nodes).run()
        var times: [Double] = []
        for _ in 0..<repetitions {
            end(group)
            let begin = ContinuousClock.now
            try group.launch(0)
            try FirstWrite(address: .loopback(port: group.members[0].clientPort)).wait {
                group.members[0].process?.isRunning == true ? nil : "the server ended: \(group.lastWords(0))"
            }
            times.append((ContinuousClock.now - begin) / .milliseconds(1))
        }
        var sample = Sample(times)
        sample.details["resident_mb"] = group.processes?.residentBytes().map { Double($0) / 1e6 }
        sample.details["server_cpu_ms"] = group.processes?.processorSeconds().map { $0 * 1_000 }
        return sample
    }

    private static func catchUp(_ target: Target, nodes: Int, losesHistory: Bool) throws -> Sample {
        let group = target.group
        _ = try Fill(engine: try target.engine(), nodes: nodes).run()
        var times: [Double] = []
        for round in 0..<repetitions {
            let leader = try group.leader()
            let follower = (leader + 1) % group.members.count
            group.signal(SIGKILL, follower)
            if losesHistory { try FileManager.default.removeItem(atPath: group.history(follower)) }
            _ = try Fill(engine: try target.engine(), nodes: missed, folder: "/missed-\(round)").run()
            guard let goal = group.zxid(leader) else { throw LoadError("the leader does not tell how far it is") }
            let begin = ContinuousClock.now
            try group.launch(follower)
            let deadline = Date(timeIntervalSinceNow: 120)
            while group.zxid(follower).map({ $0 < goal }) ?? true {
                guard group.members[follower].process?.isRunning == true else {
                    throw LoadError("the follower ended: \(group.lastWords(follower))")
                }
                guard Date() < deadline else { throw LoadError("the follower has not caught up within 120 s") }
                usleep(2_000)
            }
            times.append((ContinuousClock.now - begin) / .milliseconds(1))
        }
        return Sample(times)
    }
}
