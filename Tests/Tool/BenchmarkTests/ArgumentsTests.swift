import BenchmarkKit
import ConclaveArguments
import Testing

@testable import conclave_bench

@Suite("The benchmark suite's command line")
struct ArgumentsTests {
    @Test(
        "An unknown option, an invalid value or a conflicting pair of options is refused with a specific message",
        arguments: [
            (["--fastest"], "unknown option --fastest"),
            (["--servers"], "--servers needs a value (N)"),
            (["--servers", "0"], #"--servers must be a whole number from 1 to 9, not "0""#),
            (["--rate", "10,x"], "--rate 10,x: expected numbers from 1 to 1000000, separated by commas"),
            (["--rate", ""], "--rate : expected numbers from 1 to 1000000, separated by commas"),
            (["--connect", "a:1", "--apache"], "use --connect or --apache, not both"),
            (["--redis", "--before", "conclave"], "use --redis or --before, not both"),
            (["--leader-only", "--connect", "a:1"], "use --connect or --leader-only, not both"),
            (["--cost-of", "tls"], "--cost-of takes observers or backup"),
            (["--cost-of", "backup", "--servers", "3"], "--cost-of backup measures one server"),
            (["--seconds", "nan"], #"--seconds must be a number from 0.1 to 600, not "nan""#),
        ])
    func refused(words: [String], reason: String) {
        let error = #expect(throws: UsageError.self) { try BenchArguments(words) }
        #expect(error?.description == reason)
    }

    @Test(
        "--cost-of runs only the set benchmarks, and compares with servers that lack the feature",
        arguments: [("observers", 3, 1), ("backup", 1, 0)])
    func costs(extra: String, servers: Int, observers: Int) throws {
        let arguments = try BenchArguments(["--cost-of", extra])
        #expect(arguments.rival == .without)
        #expect([arguments.servers, arguments.observers] == [servers, observers])
        #expect(BenchCase.all(arguments).map(\.name) == ["set-1x1", "set-8x64", "set-64x1"])
    }

    @Test("A benchmark option that is given twice takes its last value")
    func repeated() throws {
        #expect(try BenchArguments(["--quick", "--servers", "5", "--quick", "--servers", "1"]).servers == 1)
    }

    @Test("The benchmarks of kernel counters run only when they are selected by name, also with --redis")
    func kernel() throws {
        #expect(!BenchCase.all(try BenchArguments([])).contains { $0.section == .kernel })
        let named = BenchCase.all(try BenchArguments(["--redis", "write-"]))
        #expect(named.map(\.name) == ["write-switches", "write-syscalls"])
    }

    @Test("--rate replaces the default rates with the given ones, sorted and without duplicates")
    func rates() throws {
        let arguments = try BenchArguments(["--rate", "500,20,500", "--quick"])
        #expect(arguments.readRates == [20, 500])
        let names = BenchCase.all(arguments).map(\.name).filter { $0.contains("-rate-") }
        #expect(names == ["get-rate-20", "get-rate-500", "set-rate-20", "set-rate-500"])
    }

    @Test("Benchmark names are unique, and --connect leaves out the benchmarks that need servers of their own")
    func cases() throws {
        for words in [[], ["--quick"]] {
            let names = BenchCase.all(try BenchArguments(words)).map(\.name)
            #expect(Set(names).count == names.count)
            #expect(names.count > 15)
        }
        let remote = BenchCase.all(try BenchArguments(["--connect", "localhost:2181"]))
        #expect(!remote.isEmpty)
        #expect(remote.allSatisfy { !$0.needsOwnServers })
    }

    @Test(
        "A connect string may have host names, IP addresses and a chroot, and is refused without a port",
        arguments: [
            ("127.0.0.1:2181,127.0.0.1:2182/app", true), ("localhost:2181", true), ("nowhere", false), ("", false),
        ])
    func address(hosts: String, isSound: Bool) {
        #expect(((try? Remote.address(of: hosts)) != nil) == isSound)
    }

    @Test("The quick run measures each of the seven main recipes")
    func quickRecipes() throws {
        let names = Set(BenchCase.all(try BenchArguments(["--quick"])).map(\.name))
        #expect(
            names.isSuperset(of: [
                "lock", "rw-mixed-32", "queue-take-8", "barrier-64", "election", "configuration-1000", "ids",
            ]))
    }
}
