import ClusterSimulation
import ConclaveSimulator
import TestLanes
import Testing

/// Mistakes planted in the real servers and clients are found: here those that show within a seed or two; the table in
/// `PlantedBug` has all, and `simulate --planted` finds each.
@Suite(.aside) struct PlantedClusterBugTests {
    private static let quick: [PlantedBug] = [
        .acknowledgesBeforeSync, .forgetsAcceptedEpoch, .forgetsCurrentEpoch, .skipsFolderSync, .goesOnAfterDiskError,
        .startsEmpty, .countsItselfAsQuorum, .commitsAtOnce, .changesProposals, .forgetsLastingWatches,
    ]

    @Test(
        "The simulator finds each of the quickly detected bugs planted in servers and clients within twelve seeds",
        arguments: quick.map(\.rawValue))
    func found(_ name: String) throws {
        let bug = try #require(PlantedBug(rawValue: name))
        let sweep = ClusterSweep(.everything, servers: .init(planted: bug), clients: .init(planted: bug))
        #expect(!sweep.run(1...12, stopsAtFailure: true).failures.isEmpty)
    }

    @Test("The simulator finds a server that answers a foreign client's reconnect without extending its session")
    func answerWithoutExtension() {
        var servers = ReplicaServer.Setup(planted: .answersWithoutExtending)
        servers.hasForeignParties = true
        let report = ForeignSweep(.none, servers: servers, clients: ()).run(1...20, stopsAtFailure: true)
        #expect(report.failures.map(\.violation?.rule) == ["no session ends while its client may believe in it"])
    }

    @Test("The simulator finds a server that tells a client a longer timeout than its session has")
    func longerTimeout() {
        let sweep = ClusterSweep(.expiries, servers: .init(planted: .tellsLongerTimeout), clients: .init())
        let rules = sweep.run(1...40, stopsAtFailure: true).failures.map(\.violation?.rule)
        #expect(rules == ["no session ends while its client may believe in it"])
    }
}
