import ConclaveClient
import ConclaveCommandKit
import ConclaveServer
import Foundation
import Synchronization
import TestFixtures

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

    /// The tool as a program beside the tests, which the same build makes. It looks after the commands that tools run.
    static let executable: String? = {
        let folder = URL(filePath: CommandLine.arguments[0]).deletingLastPathComponent()
        let path = folder.appending(path: "conclave").path()
        return FileManager.default.isExecutableFile(atPath: path) ? path : nil
    }()

    /// Runs a command line.
    func run(_ words: String...) async -> Result { await run(words) }

    func run(_ words: [String]) async -> Result {
        let status = await Tool(context: context).run(words)
        return Result(status: status, output: output.take(), errors: errors.take())
    }

    struct Result: Equatable {
        let status: Int32
        let output: String
        let errors: String
    }
}

/// Runs a body with a server of its own, and stops it.
func withServer<R>(_ body: (ZooKeeperServer) async throws -> R) async throws -> R {
    let server = try await ZooKeeperServer.startTemporary()
    do {
        let result = try await body(server)
        await server.stop()
        return result
    } catch {
        await server.stop()
        throw error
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
    let path = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path()

    /// What a shell script does to say so.
    var command: String { ": > '\(path)'; " }

    func wait() async {
        while !FileManager.default.fileExists(atPath: path) { await Task.yield() }
    }

    /// Waits until the command has written so many lines.
    func lines(_ count: Int) async {
        while (try? String(contentsOfFile: path, encoding: .utf8))?.count(where: { $0 == "\n" }) ?? 0 < count {
            await Task.yield()
        }
    }

    /// Waits for a number that the command writes, such as a process id.
    func number() async -> Int32 {
        while true {
            if let text = try? String(contentsOfFile: path, encoding: .utf8), text.hasSuffix("\n"),
                let number = Int32(text.dropLast())
            {
                return number
            }
            await Task.yield()
        }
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
