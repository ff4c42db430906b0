import ConclaveSystem
import Foundation
import Testing

@Suite("The table of processes")
struct ProcessTableTests {
    /// Reads a folder that looks like `/proc`, as process 7.
    private func read(status: String?, processes: [Int32] = [1, 7]) throws -> [Int32]? {
        let folder = try TemporaryDirectory()
        defer { withExtendedLifetime(folder) {} }
        var files = processes.map { ("\($0)", "stat", "\($0) (sh) S 1 2 3 0") }
        if let status { files.append(("self", "status", status)) }
        for (entry, name, text) in files {
            try FileManager.default.createDirectory(
                atPath: "\(folder.path)/\(entry)", withIntermediateDirectories: true)
            try text.write(toFile: "\(folder.path)/\(entry)/\(name)", atomically: false, encoding: .utf8)
        }
        return ProcessTable.read(from: folder.path, as: 7)?.map(\.id).sorted()
    }

    @Test("The process table is read from the /proc of the same PID namespace, also on a kernel without NSpid")
    func own() throws {
        #expect(try read(status: "Name:\tsh\nPid:\t7\nPPid:\t1\nNSpid:\t7\n") == [1, 7])
        #expect(try read(status: "Name:\tsh\nPid:\t7\nPPid:\t1\n") == [1, 7])
    }

    @Test("A missing or empty /proc gives no process table instead of an empty one")
    func missing() throws {
        #expect(ProcessTable.read(from: "/nowhere/proc", as: 7) == nil)
        #expect(try read(status: nil, processes: []) == nil)
        #expect(try read(status: "Pid:\t7\n", processes: []) == nil)
    }

    @Test("The /proc of another PID namespace gives no process table, even if it has a process with the same id")
    func foreign() throws {
        #expect(try read(status: nil) == nil)
        #expect(try read(status: "Pid:\t4711\n") == nil)
        #expect(try read(status: "Pid:\t4711\nNSpid:\t4711\t7\n") == nil)
        #expect(try read(status: "Pid:\t7\nNSpid:\t7\t7\n") == nil)
    }

    @Test("The system's process table contains this process with its parent's id")
    func system() throws {
        let own = try #require(ProcessTable.read()?.first { $0.id == ProcessEnvironment.processID })
        #expect(own.parent == ParentProcess.id && !own.isZombie)
    }
}
