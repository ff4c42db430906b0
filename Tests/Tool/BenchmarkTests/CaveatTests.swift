import Testing

@testable import conclave_bench

@Suite("The benchmark's caveats about its machine")
struct CaveatTests {
    private func results(freeShare: Double = 1, flushMicroseconds: Double = 300, hosts: String? = nil) -> Results {
        Results(
            date: "", commit: "", swift: "",
            machine: .init(
                processor: "M1", processors: 8, memoryMB: 1, system: "", flush: "F_FULLFSYNC", freeShare: freeShare,
                syncMicroseconds: flushMicroseconds, pingPongMicroseconds: 20),
            settings: .init(servers: 3, observers: 0, hosts: hosts, seconds: 1, repetitions: 1), figures: [])
    }

    @Test("A quiet machine with a fast drive gets no caveat, and its kind of flush is named")
    func quiet() {
        #expect(results().caveats == [])
        #expect(results(flushMicroseconds: 18_000, hosts: "zk1:2181").caveats == [])
        #expect(ResultText.table(results()).contains("F_FULLFSYNC"))
    }

    @Test("The terminal and the report both name a busy machine, a slow drive and a figure that was left out")
    func limited() {
        var results = results(freeShare: 0.2, flushMicroseconds: 18_000)
        results.figures = [
            Figure(
                name: "memory-all", section: "Resources", text: "", subject: "apache", unit: "MB", moreIsBetter: false,
                omission: "this system does not tell it")
        ]
        #expect(results.caveats.count == 3)
        for caveat in results.caveats {
            #expect(ResultText.table(results).contains(caveat) && Report(results).html.contains(caveat))
        }
    }
}
