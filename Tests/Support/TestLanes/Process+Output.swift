import ConclaveLibC
import Foundation
internal import Testing

extension Process {
    /// Runs the process to its end, and returns its standard output.
    ///
    /// The process is killed if the task is cancelled, or if it is still running after ten minutes.
    package func runForOutput() async throws -> String {
        // Unlike a pipe, a file needs no thread that blocks while it reads.
        let file = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)")
        try Data().write(to: file)
        // A file that stays in the temporary directory does no harm.
        defer { try? FileManager.default.removeItem(at: file) }
        standardOutput = try FileHandle(forWritingTo: file)
        try run()
        defer { if isRunning { kill(processIdentifier, SIGKILL) } }
        try await until(pollLimit: 300_000) { !isRunning }
        return String(decoding: try Data(contentsOf: file), as: UTF8.self)
    }
}
