import ClusterSimulation
import ConclaveCore
import ConclaveSimulator
import TestLanes
import Testing

/// The arrangements of MultiDatacenter.md.
@Suite(.aside) struct TwoSitesTests {
    private enum Service { case everything, oldReads, nothing }

    private let east = 0
    private let west = 1

    /// Cuts a site off, finds out what each site still gets, and checks that all have everything when the link is back.
    private func services(_ sites: Sites, count: Int = 2, without cut: Int) -> [Service] {
        var sites = sites
        #expect(sites.create("/old", at: east) == true)
        sites.pass(milliseconds: 200)
        sites.cutOff(cut)
        sites.pass(milliseconds: 7_000)
        let writers = (0..<count).filter { sites.create(NodePath("/new\($0)"), at: $0) }
        let news = writers.map { NodePath("/new\($0)") }
        let services = (0..<count).map { site -> Service in
            let writes = writers.contains(site)
            #expect(sites.sync(at: site) == writes)
            #expect((sites.heldSession(at: site) != nil) == writes)
            for path in news { #expect(sites.read(path, at: site) == writes) }
            return writes ? .everything : sites.read("/old", at: site) ? .oldReads : .nothing
        }
        sites.mend()
        sites.pass(milliseconds: 5_000)
        for site in 0..<count {
            #expect(sites.sync(at: site) == true)
            for path in news + ["/old"] { #expect(sites.read(path, at: site) == true) }
        }
        #expect(sites.violation == nil)
        return services
    }

    @Test(
        "When two sites are partitioned, only the site with most voters serves, wherever the leader was",
        arguments: [[[1, 2], [3]], [[2, 3], [1]]])
    func majority(_ servers: [[Int]]) { #expect(services(Sites(servers), without: west) == [.everything, .nothing]) }

    @Test("When two sites with equally many voters are partitioned, both stop serving")
    func halves() { #expect(services(Sites([[1, 2], [3, 4]]), without: west) == [.nothing, .nothing]) }

    @Test("When two sites with equally many voters are partitioned, the site with more weight keeps serving")
    func weights() {
        let sites = Sites([[1, 2], [3, 4]], groups: [[1, 2, 3, 4]], weights: [1: 2])
        #expect(services(sites, without: west) == [.everything, .nothing])
    }

    @Test("When two sites that each form a quorum group are partitioned, both stop serving, whatever their weights")
    func twoGroups() {
        let sites = Sites([[1, 2], [3]], groups: [[1, 2], [3]], weights: [1: 5])
        #expect(services(sites, without: west) == [.nothing, .nothing])
    }

    @Test("With a voter at a third site, the ensemble survives the loss of either main site", arguments: [0, 1])
    func thirdSite(_ cut: Int) {
        let found = services(Sites([[1, 2], [4, 5], [3]]), count: 3, without: cut)
        #expect(found == (0..<3).map { $0 == cut ? .nothing : .everything })
    }

    @Test("With three quorum groups, the ensemble survives even the loss of the site with most servers")
    func threeGroups() {
        let servers = [[3, 4, 5], [1], [2]]
        #expect(
            services(Sites(servers, groups: servers), count: 3, without: east) == [.nothing, .everything, .everything])
    }

    @Test("An observer that is cut off from the voters serves neither reads nor writes")
    func observer() {
        #expect(services(Sites([[1, 2, 3], [4]], observers: 1), without: west) == [.everything, .nothing])
    }

    @Test("In read-only mode, a voter or an observer that is cut off serves stale reads", arguments: [0, 1])
    func readOnly(_ observers: Int) {
        let sites = Sites([[1, 2], [3]], observers: observers, readOnlyMode: true)
        #expect(services(sites, without: west) == [.everything, .oldReads])
    }

    @Test(
        "A lock holder that is cut off stops holding the lock before the other site acquires it",
        arguments: [false, true])
    func sharedLock(_ readOnlyMode: Bool) {
        var sites = Sites([[1, 2], [3]], readOnlyMode: readOnlyMode)
        #expect(sites.create("/lock", .ephemeral, at: west) == true)
        #expect(sites.heldSession(at: west) != nil)
        sites.cutOff(west)
        let isTaken = (0..<100).contains { _ in
            sites.pass(milliseconds: 100)
            return sites.create("/lock", .ephemeral, at: east)
        }
        #expect(isTaken)
        #expect(sites.heldSession(at: west) == nil)
        #expect(sites.violation == nil)
    }

    @Test("An ensemble within one site keeps its locks during a partition, while the other site cannot write to it")
    func ownEnsemble() {
        var sites = Sites([[], [1, 2, 3]])
        #expect(sites.create("/before", at: east) == true)
        #expect(sites.create("/lock", .ephemeral, at: west) == true)
        let holder = sites.heldSession(at: west)
        #expect(holder != nil)
        sites.cutOff(west)
        for _ in 0..<60 {
            sites.pass(milliseconds: 100)
            #expect(sites.heldSession(at: west) == holder)
        }
        #expect(sites.create("/after", at: east) == false)
        #expect(sites.create("/other-lock", .ephemeral, at: west) == true)
        for path: NodePath in ["/lock", "/before"] { #expect(sites.read(path, at: west) == true) }
        #expect(sites.violation == nil)
    }
}
