import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@Suite("A killed tool or job guard, with real processes", .live, .runs(.conclave), .enabled(if: isLinux))
struct KilledToolTests {
    /// A tool whose job runs. Its session takes 40 s to expire.
    private struct Holder {
        let tool: ChildProcess
        let guardian: Int32

        /// - Parameter script: runs first.
        init(_ server: ZooKeeperServer, _ words: [String], script: String = "") async throws {
            let mark = StartMark()
            defer { mark.remove() }
            let job = "\(script) echo $PPID > \(mark.path.shellWord); exec sleep 600"
            tool = try ChildProcess(
                [ToolFixture.executable] + words + ["--session-timeout", "40s", "--", "sh", "-c", job],
                environment: ["CONCLAVE_SERVER": server.connectString, "CONCLAVE_HELD": nil], ownGroup: true,
                output: ProductLog.file)
            guardian = try await mark.number()
        }

        /// Returns when the guard has done all that it will ever do.
        func kill() async throws {
            tool.signal(.kill)
            _ = await tool.wait()
            try await until { !isRunning(guardian) }
        }
    }

    private static func isRunning(_ id: Int32) -> Bool {
        // Throws when the process has gone.
        guard let stat = try? PrivateFile.read("/proc/\(id)/stat", limitBytes: 4_096) else { return false }
        return ProcessEntry(stat: String(decoding: stat, as: UTF8.self))?.isZombie == false
    }

    /// How many ephemeral nodes there are.
    private func held(_ server: ZooKeeperServer) async throws -> Int {
        try await withZooKeeperClient(connectedTo: server.connectString) { client in
            var (paths, count) = (["/"], 0)
            while let next = paths.popLast() {
                // An empty container may go at any moment.
                guard let children = try? await client.children(of: next) else { continue }
                paths += children.names.map { (next == "/" ? "" : next) + "/" + $0 }
                if let stat = try await client.exists(next), stat.ephemeralOwner != .none { count += 1 }
            }
            return count
        }
    }

    @Test(
        "When the tool is killed, the job guard closes its session, for every command that runs a job",
        arguments: [
            ["lock", "/h"], ["elect", "/h"], ["elect", "/h", "--repeat"], ["semaphore", "/h", "--limit", "1"],
            ["once", "/h"], ["schedule", "@every 10ms", "/h"], ["queue", "consume", "/h"],
            ["barrier", "together", "/h", "--count", "1"],
        ])
    func closes(words: [String]) async throws {
        try await withServer { server in
            if words[0] == "queue" {
                _ = await ToolFixture(server: server.connectString).run("queue", "put", "/h", "x")
            }
            let holder = try await Holder(server, words)
            #expect(try await held(server) > 0)
            try await holder.kill()
            #expect(try await held(server) == 0)
        }
    }

    @Test("A killed tool's session stays open until the last process of its job has exited")
    func leftover() async throws {
        try await withServer { server in
            let (started, asked, finished) = (StartMark(), StartMark(), StartMark())
            defer { for mark in [started, asked, finished] { mark.remove() } }
            let child =
                "(trap \(asked.command.shellWord) TERM; \(started.command) until test -e \(finished.path.shellWord); do sleep 0.01; done) &"
            let holder = try await Holder(server, ["lock", "/h", "--grace", "1h"], script: child)
            try await started.wait()
            holder.tool.signal(.kill)
            try await asked.wait()
            #expect(try await held(server) == 1)
            finished.set()
            try await holder.kill()
            #expect(try await held(server) == 0)
        }
    }

    @Test("A suspended tool keeps its session after its job has ended, and loses it only when it is killed")
    func stopped() async throws {
        try await withServer { server in
            let mark = StartMark()
            defer { mark.remove() }
            let holder = try await Holder(server, ["lock", "/h"], script: "echo $$ > \(mark.path.shellWord);")
            let command = try await mark.number()
            holder.tool.signal(.stop)
            try await until {
                try String(contentsOfFile: "/proc/\(holder.tool.processID)/stat", encoding: .utf8).contains(") T ")
            }
            kill(command, SIGKILL)
            try await until { !Self.isRunning(command) }
            #expect(try await held(server) == 1)
            try await holder.kill()
            #expect(try await held(server) == 0)
        }
    }

    @Test("The guard of a killed tool leaves the session open if the job has started a daemon")
    func daemon() async throws {
        try await withServer { server in
            let mark = StartMark()
            defer { mark.remove() }
            let script = "setsid \(mark.sleeper) &"
            let holder = try await Holder(server, ["lock", "/h"], script: script)
            let daemon = try await mark.number()
            defer { kill(daemon, SIGKILL) }
            try await holder.kill()
            #expect(try await held(server) == 1)
        }
    }

    @Test(
        "After the tool is killed, --lock-delay and --at-least still keep the next client from taking the lock",
        arguments: ["--lock-delay", "--at-least"])
    func keptOut(option: String) async throws {
        try await withServer { server in
            try await Holder(server, ["lock", "/h", option, "1h"]).kill()
            #expect(try await held(server) == (option == "--at-least" ? 1 : 0))
            #expect(
                await ToolFixture(server: server.connectString).run("lock", "/h", "--try", "--", "true").status == 4)
        }
    }

    @Test(
        "If only the guard is killed, the tool kills the job, except for daemons, before it releases anything",
        arguments: [["lock", "/h"], ["elect", "/h"], ["semaphore", "/h", "--limit", "1"], ["once", "/h"]])
    func killedGuard(words: [String]) async throws {
        try await withServer { server in
            let (workerMark, daemonMark) = (StartMark(), StartMark())
            defer { for mark in [workerMark, daemonMark] { mark.remove() } }
            // `timeout` gives the worker a process group of its own.
            let script = """
                timeout 600 \(workerMark.sleeper) &
                setsid \(daemonMark.sleeper) &
                """
            let holder = try await Holder(server, words, script: script)
            let (worker, daemon) = (try await workerMark.number(), try await daemonMark.number())
            defer { kill(daemon, SIGKILL) }
            kill(holder.guardian, SIGKILL)
            try await until { try await held(server) == 0 }
            #expect(!Self.isRunning(worker) && Self.isRunning(daemon))
            #expect(await holder.tool.wait() == .exited(code: 137))
        }
    }

    @Test(
        "The command is terminated when the tool is killed while its guard is dead or suspended",
        arguments: [SIGKILL, SIGSTOP])
    func lastResort(signalToGuard: Int32) async throws {
        try await withServer { server in
            let mark = StartMark()
            defer { mark.remove() }
            let holder = try await Holder(server, ["lock", "/h"], script: "echo $$ > \(mark.path.shellWord);")
            let command = try await mark.number()
            holder.tool.signal(.stop)
            kill(holder.guardian, signalToGuard)
            holder.tool.signal(.kill)
            try await until { !Self.isRunning(command) }
        }
    }

    @Test("The guard of a killed tool exits even if no server is reachable")
    func noServer() async throws {
        let server = try await ZooKeeperServer.startTemporary()
        let holder = try await Holder(server, ["lock", "/h"])
        await server.stop()
        try await holder.kill()
    }
}
