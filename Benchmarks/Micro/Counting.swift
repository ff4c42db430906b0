import BenchmarkKit
import Foundation

/// Runs this program again to count instructions and allocations. It uses valgrind if that is installed, and
/// deterministic hashing so that the counts are repeatable.
enum Counting {
    static var platform: String {
        #if arch(x86_64)
        let processor = "x86_64"
        #elseif arch(arm64)
        let processor = "arm64"
        #else
        let processor = "unknown"
        #endif
        #if os(Linux)
        return "\(processor)-Linux"
        #else
        return "\(processor)-other"
        #endif
    }

    static func run(_ cases: [MicroCase]) throws -> [MicroCounts] {
        let folder = FileManager.default.temporaryDirectory.appending(path: "micro-benchmarks-\(getpid())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        // If the folder of dumps cannot be removed, no harm is done.
        defer { try? FileManager.default.removeItem(at: folder) }
        let dump = folder.appending(path: "out").path
        var command = [CommandLine.arguments[0], "count"] + cases.map(\.name)
        if let valgrind = CallgrindOutput.valgrind {
            // Valgrind cannot read the compiler's debug information, so strip it. The names of functions remain.
            let bare = folder.appending(path: "program").path
            if (try? output(of: ["strip", "--strip-debug", "-o", bare, command[0]])) != nil { command[0] = bare }
            command =
                [
                    valgrind, "--tool=callgrind", "--quiet", "--callgrind-out-file=\(dump)", "--separate-threads=yes",
                    "--zero-before=benchmark_count_begin", "--dump-before=benchmark_count_end",
                ] + command
        }
        let lines = try output(of: command).split(separator: "\n").map { $0.split(separator: " ").map(String.init) }
        return try cases.enumerated().map { index, one in
            guard index < lines.count, lines[index].count == 3, lines[index][0] == one.name else {
                throw MicroError("\(one.name) was not counted")
            }
            var instructions: Double?
            if CallgrindOutput.valgrind != nil {
                // Each mark wrote one dump, numbered from 1. Only the first thread runs the cases.
                let text = (try? String(contentsOfFile: "\(dump).\(index + 1)-01", encoding: .utf8)) ?? ""
                guard let sum = CallgrindOutput.instructions(in: text) else {
                    throw MicroError("callgrind counted nothing for \(one.name)")
                }
                instructions = sum / Double(one.operations)
            }
            return MicroCounts(name: one.name, instructions: instructions, allocations: Double(lines[index][2]))
        }
    }

    private static func output(of command: [String]) throws -> String {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = ["SWIFT_DETERMINISTIC_HASHING=1"] + command
        let pipe = Pipe()
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = pipe
        try process.run()
        let text = String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        guard process.terminationStatus == 0 else {
            throw MicroError("\(command.prefix(2).joined(separator: " ")) … ended with \(process.terminationStatus)")
        }
        return text
    }
}
