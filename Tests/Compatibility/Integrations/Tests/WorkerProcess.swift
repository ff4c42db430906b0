import Foundation
import Synchronization
import Testing

/// The worker as a process of its own, and the lines that it writes.
final class WorkerProcess: Sendable {
    private let process = Process()
    private let errors = Lines()
    private let output = Lines()
    private let exit = AsyncStream<Void>.makeStream()

    init(_ program: String = "Worker", arguments: [String] = [], environment: [String: String] = [:]) throws {
        let folder = try #require(Bundle.main.executableURL).deletingLastPathComponent()
        process.executableURL = program.hasPrefix("/") ? URL(filePath: program) : folder.appending(path: program)
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment.merging(environment) { $1 }
        process.standardError = errors.pipe
        process.standardOutput = output.pipe
        process.terminationHandler = { [exit] _ in exit.continuation.finish() }
        try process.run()
    }

    /// The first line after the one returned last that has these words, as soon as it is written.
    func line(with words: String) async throws -> String {
        let line = await errors.next { $0.contains(words) }
        return try #require(line, "the worker ended without '\(words)':\n\(errors.all.joined(separator: "\n"))")
    }

    /// Asks it to end, and waits until it has.
    ///
    /// - Returns: its status, and everything that it has written.
    func terminate() async throws -> (status: Int32, log: [String], output: [String]) {
        process.terminate()
        return try await wait()
    }

    /// Waits until the process has ended, and returns the same as `terminate`.
    func wait() async throws -> (status: Int32, log: [String], output: [String]) {
        // The pipes end with the process.
        _ = await errors.next { _ in false }
        _ = await output.next { _ in false }
        // The test's time limit cancels this wait.
        for await _ in exit.stream {}
        try Task.checkCancellation()
        return (process.terminationStatus, errors.all, output.all)
    }

    /// Ends it at once if a test has failed before it did.
    deinit { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }
}

/// What comes out of a pipe, line by line.
private final class Lines: Sendable {
    private struct State {
        var rest = Data()
        var lines: [String] = []
        var read = 0
        var hasEnded = false
    }

    let pipe = Pipe()
    private let state = Mutex(State())
    private let bell: AsyncStream<Void>

    init() {
        let (bell, ringer) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        self.bell = bell
        // A thread that waits hears the end of the pipe in any case; a `readabilityHandler` on Linux sometimes does not.
        Thread.detachNewThread { [self] in
            while true {
                let data = pipe.fileHandleForReading.availableData
                take(data)
                ringer.yield()
                if data.isEmpty { return }
            }
        }
    }

    var all: [String] { state.withLock(\.lines) }

    /// The next line that is wanted; `nil` if the pipe ends before.
    func next(_ isWanted: (String) -> Bool) async -> String? {
        var bells = bell.makeAsyncIterator()
        while true {
            let (line, hasEnded) = state.withLock { state -> (String?, Bool) in
                let line = state.lines[state.read...].firstIndex(where: isWanted)
                state.read = line.map { $0 + 1 } ?? state.lines.count
                return (line.map { state.lines[$0] }, state.hasEnded)
            }
            if line != nil || hasEnded { return line }
            if await bells.next() == nil { return nil }
        }
    }

    private func take(_ data: Data) {
        state.withLock { state in
            state.hasEnded = data.isEmpty
            state.rest += data
            while let end = state.rest.firstIndex(of: UInt8(ascii: "\n")) {
                state.lines.append(String(decoding: state.rest[..<end], as: UTF8.self))
                state.rest = Data(state.rest[(end + 1)...])
            }
        }
    }
}
