import ConclaveClient
import ConclaveCommandKit
import Foundation
import Synchronization
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

/// The tool with its outputs in memory.
struct ToolFixture: Sendable {
    let output = MemorySink()
    let errors = MemorySink()
    let interrupts = Interrupts()
    let environment: [String: String]

    /// - Parameters:
    ///   - server: where commands connect to unless they say otherwise.
    ///   - variables: what else there is in the environment.
    init(server: String? = nil, _ variables: [String: String] = [:]) {
        var environment = variables
        environment["PATH"] = "/usr/local/bin:/usr/bin:/bin"
        environment["CONCLAVE_SERVER"] = server
        self.environment = environment
    }

    var console: Console { Console(output: output, errors: errors) }
    var context: ToolContext {
        ToolContext(console: console, environment: environment, interrupts: interrupts, executable: Self.executable)
    }

    /// The built tool, which guards the jobs that a command starts. Suites that start jobs have `.runs(.conclave)`.
    static let executable = BuiltProgram.conclave.path

    /// Runs a command line.
    func run(_ words: String...) async -> Result { await run(words) }

    func run(_ words: [String]) async -> Result { await run(words, in: context) }

    /// Runs a command line that gives up waiting for a recipe, but lets it wait for the server's answers.
    func runPatiently(_ words: [String]) async -> Result {
        var patient = context
        patient.leastServerTimeout = .seconds(600)
        return await run(words, in: patient)
    }

    private func run(_ words: [String], in context: ToolContext) async -> Result {
        let status = await Tool(context: context).run(words)
        return Result(status: status, output: output.take(), errors: errors.take())
    }

    /// Repeats a command line until its result is the wanted one.
    func poll(_ words: String..., sourceLocation: SourceLocation = #_sourceLocation, isRight: (Result) -> Bool)
        async throws
    {
        try await until(sourceLocation: sourceLocation) { await isRight(run(words)) }
    }

    /// Waits until a running command has written at least `count` lines, and returns all its lines.
    func lines(_ count: Int, sourceLocation: SourceLocation = #_sourceLocation) async throws -> [String] {
        try await until(sourceLocation: sourceLocation) { output.text.split(separator: "\n").count >= count }
        return output.text.split(separator: "\n").map(String.init)
    }

    struct Result: Equatable {
        let status: Int32
        let output: String
        let errors: String
    }
}

extension ZooKeeperClient {
    /// Waits until a node has so many children.
    func waitForChildren(_ count: Int, of path: String) async throws {
        try await ensurePath(path)
        while true {
            let (children, change) = try await watchChildren(of: path)
            if children.names.count == count { return }
            _ = try await change.fired()
        }
    }
}

/// Keeps bytes that were written.
final class ByteSink: Console.Sink {
    private let content = Mutex<[UInt8]>([])

    var bytes: [UInt8] { content.withLock { $0 } }

    func write(_ text: String) { write(Array(text.utf8)) }

    func write(_ bytes: [UInt8]) { content.withLock { $0 += bytes } }
}

/// A file by which a command in a test says that it runs.
struct StartMark: Sendable {
    let path = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path

    /// What a shell script does to say so.
    var command: String { ": > \(path.shellWord); " }

    /// A command that writes its process id to the file, and then sleeps for longer than a test may take.
    var sleeper: String { "sh -c 'echo $$ > \"$0\"; exec sleep 600' \(path.shellWord)" }

    /// What the command has written; `nil` while the file does not exist.
    private var text: String? { try? String(contentsOfFile: path, encoding: .utf8) }

    func wait(sourceLocation: SourceLocation = #_sourceLocation) async throws {
        try await until(sourceLocation: sourceLocation) { FileManager.default.fileExists(atPath: path) }
    }

    /// Waits until the command has written so many lines.
    func lines(_ count: Int, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        try await until(sourceLocation: sourceLocation) { text?.count { $0 == "\n" } ?? 0 >= count }
    }

    /// Waits for a number that the command writes, such as a process id.
    func number(sourceLocation: SourceLocation = #_sourceLocation) async throws -> Int32 {
        var number: Int32?
        try await until(sourceLocation: sourceLocation) {
            if let text, text.hasSuffix("\n") { number = Int32(text.dropLast()) }
            return number != nil
        }
        return try #require(number)
    }

    /// Says so from the test.
    func set() { _ = FileManager.default.createFile(atPath: path, contents: nil) }

    func remove() { try? FileManager.default.removeItem(atPath: path) }
}

#if os(Linux)
let isLinux = true
#else
let isLinux = false
#endif
