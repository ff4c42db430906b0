import BenchmarkKit
import Foundation
import Testing

@testable import conclave_bench

@Suite("The report of a benchmark run")
struct ReportTests {
    private static func results(_ change: (inout [Figure]) -> Void = { _ in }) -> Results {
        var results = ComparisonTests.results(seed: 1)
        change(&results.figures)
        return results
    }

    @Test("Failed operations are reported with their case in the text table and in the HTML report")
    func problems() {
        let results = Self.results { $0[3].problems = ["7 of 900 operations failed, the first with: error -4 <&>"] }
        let table = ResultText.table(results)
        #expect(table.contains("failed: set-3 at conclave: 7 of 900 operations failed, the first with: error -4 <&>"))
        let html = Report(results).html
        #expect(html.contains("Not everything went well"))
        #expect(html.contains("set-3 at Conclave: 7 of 900 operations failed, the first with: error -4 &lt;&amp;>"))
    }

    @Test("The table and the report of a run without failed operations mention no failures")
    func sound() {
        #expect(!ResultText.table(Self.results()).contains("failed"))
        #expect(!Report(Self.results()).html.contains("Not everything went well"))
    }

    @Test("The report lists the cases in which the load generator used more than half as much CPU as the servers")
    func generator() throws {
        let results = Self.results { figures in
            for (index, share) in [0.1, 0.8, 0.5].enumerated() {
                figures[index].details = ["server_cpu_us": [10], "generator_cpu_us": [10 * share]]
            }
        }
        let share = try #require(GeneratorShare(results))
        #expect(share.count == 3)
        #expect(share.above == ["set-1 (conclave)"])
        #expect(
            share.text
                == "at most 80% of the servers' processor time, in set-1 (conclave); more than half in 1 of 3 cases: set-1 (conclave)"
        )
        #expect(GeneratorShare(Self.results()) == nil)
    }

    @Test("The HTML report lists the cases that have changed since the earlier run")
    func comparison() {
        let now = ComparisonTests.results(seed: 2, factor: 1.5)
        let html = Report(now, Comparison(before: Self.results(), now: now)).html
        #expect(html.contains("40 cases: 0 better, 40 worse"))
        #expect(html.contains("<li class='worse'>worse: set-1 (conclave)"))
    }

    @Test("The HTML report has charts for arrival rates, value sizes and recipes, and marks a failure and its end")
    func charts() {
        let results = Self.results { figures in
            func add(_ name: String, _ section: String, _ value: Double, _ details: [String: [Double]] = [:]) {
                var figure = Figure(
                    name: name, section: section, text: name, subject: "conclave", unit: "/s", moreIsBetter: true)
                figure.values = [value]
                figure.details = details
                figures.append(figure)
            }
            for rate in [1_000, 50_000] {
                add(
                    "set-rate-\(rate)", "Fixed arrival rates", 90,
                    ["p50_us": [90], "p99_us": [900], "per_second": [min(Double(rate), 30_000)]])
            }
            for rate in [1_000, 4_000] {
                add("arrivals-read-lock-\(rate)", "Recipes at fixed arrival rates", 950, ["p99_us": [7_000]])
            }
            for bytes in [0, 1_024] { add("set-size-\(bytes)", "Sizes", 1_000) }
            add("leader-stopped", "Failures", 900)
            figures[figures.count - 1].timeline = .init(
                sliceMilliseconds: 10, failureAtMilliseconds: 20, returnAtMilliseconds: 60,
                counts: [5, 5, 0, 0, 0, 5, 5])
        }
        let html = Report(results).html
        #expect(html.contains("Latency over the arrival rate"))
        #expect(html.contains("Conclave does not keep up with 50,000 a second: 30,000 were answered."))
        #expect(html.contains("Conclave, read-lock: 950") && html.contains("Conclave, read-lock: 7,000"))
        #expect(html.contains("Size of the value"))
        #expect(html.contains(">stands still</text>") && html.contains(">goes on</text>"))
    }

    @Test("Results survive a round trip through their file, older files are still read, and invalid ones are refused")
    func roundTrip() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "benchmark-tests-\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let path = folder.appending(path: "results.json").path
        try Self.results().write(to: path)
        #expect(try Results.read(path).figures.map(\.values) == Self.results().figures.map(\.values))
        let older = """
            {"date":"","commit":"","swift":"","figures":[],
            "settings":{"servers":3,"observers":0,"seconds":1,"repetitions":1},
            "machine":{"processor":"","processors":2,"memoryMB":1,"system":"","syncMicroseconds":90,
            "pingPongMicroseconds":17}}
            """
        try older.write(toFile: path, atomically: true, encoding: .utf8)
        #expect(try Results.read(path).machine.syncMicroseconds == 90)
        try "{}".write(toFile: path, atomically: true, encoding: .utf8)
        #expect(throws: LoadError.self) { try Results.read(path) }
        #expect(throws: LoadError.self) { try Results.read(path + "-missing") }
    }

    @Test("The measured log volume leaves out preallocated space and snapshots", arguments: [0, 1, 3_000_000])
    func logVolume(used: Int) throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "benchmark-tests-\(UUID())").path
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        var bytes = Data(count: 4_194_304)
        if used > 0 { bytes[used - 1] = 66 }
        try bytes.write(to: URL(filePath: folder + "/log.1"))
        try Data(repeating: 1, count: 99).write(to: URL(filePath: folder + "/snapshot.0"))
        #expect(try LogVolume.bytes(in: folder) == used)
    }

    @Test("The table and the report begin with the recipes, and the report's headline names one")
    func recipesFirst() throws {
        let results = Self.results { ($0[3].name, $0[3].section) = ("election", "Recipes") }
        for text in [ResultText.table(results), Report(results).html] {
            #expect(try #require(text.range(of: "election")).lowerBound < #require(text.range(of: "set-1")).lowerBound)
        }
        #expect(Report(results).html.contains("a new master takes over in"))
    }
}
