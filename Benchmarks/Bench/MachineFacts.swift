import BenchmarkKit
import ConclaveSystem
import Foundation

/// Describes the machine, and measures its raw disk and loopback latencies, which no server can beat.
enum MachineFacts {
    static func measured(in folder: String) throws -> Results.Machine {
        let host = HostFacts.current
        let syncs = try syncs(in: folder)
        return Results.Machine(
            processor: processorName ?? host.architecture, processors: ProcessInfo.processInfo.activeProcessorCount,
            memoryMB: host.totalMemoryBytes / 1_000_000,
            system: "\(host.operatingSystem) \(host.release) \(host.architecture)",
            flush: syncs.call, freeShare: freeShare(), syncMicroseconds: Figure.median(syncs.appending) ?? 0,
            syncP99Microseconds: syncs.appending[syncs.appending.count * 99 / 100],
            overwriteMicroseconds: Figure.median(syncs.overwriting),
            pingPongMicroseconds: try pingPongMicroseconds())
    }

    private static var processorName: String? {
        #if canImport(Darwin)
        var (name, size) = ([UInt8](repeating: 0, count: 256), 255)
        guard sysctlbyname("machdep.cpu.brand_string", &name, &size, nil, 0) == 0 else { return nil }
        return String(decoding: name.prefix { $0 != 0 }, as: UTF8.self)
        #else
        // Linux has no such line for most arm64 processors.
        let text = (try? String(contentsOfFile: "/proc/cpuinfo", encoding: .utf8)) ?? ""
        let line = text.split(separator: "\n").first { $0.hasPrefix("model name") }
        return line?.split(separator: ":").last.map { $0.trimmingCharacters(in: .whitespaces) }
        #endif
    }

    /// Keeps one thread for each processor busy for half a second, and returns the share of that time for which the
    /// threads ran. The load average would still include the build that has just ended.
    private static func freeShare() -> Double {
        let (count, length) = (ProcessInfo.processInfo.activeProcessorCount, 0.5)
        let (before, end) = (Generator.processorSeconds(), ContinuousClock.now + .seconds(length))
        // A thread that the system refuses lowers the share, as other work would.
        let threads = (0..<count).compactMap { _ in try? ThreadHandle(name: "spin") { while .now < end {} } }
        for thread in threads { thread.join() }
        return min(1, (Generator.processorSeconds() - before) / (length * Double(count)))
    }

    /// The commit of the sources, if git(1) can tell it.
    static var commit: String {
        let words = ["describe", "--always", "--dirty"]
        let folder = ProcessEnvironment.executable.map { URL(fileURLWithPath: $0).deletingLastPathComponent().path }
        return output(of: ["git"] + words) ?? folder.flatMap { output(of: ["git", "-C", $0] + words) } ?? "unknown"
    }

    static var swiftVersion: String {
        output(of: ["swift", "--version"])?.split(separator: "\n").first.map(String.init) ?? "unknown"
    }

    private static func output(of words: [String]) -> String? {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = words
        let pipe = Pipe()
        process.standardOutput = pipe
        process.standardError = FileHandle.nullDevice
        guard (try? process.run()) != nil else { return nil }
        let text = String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        return process.terminationStatus == 0 ? text.trimmingCharacters(in: .whitespacesAndNewlines) : nil
    }

    /// Returns the sorted times of 4 KiB writes with a flush, both for appending to a file and for overwriting its
    /// existing space, and the name of the call that flushes.
    private static func syncs(in folder: String) throws -> (appending: [Double], overwriting: [Double], call: String) {
        let path = folder + "/disk"
        let file = open(path, O_RDWR | O_CREAT | O_TRUNC, 0o600)
        guard file >= 0 else { throw LoadError("\(path) cannot be made: the disk was not measured") }
        defer {
            close(file)
            unlink(path)
        }
        let page = [UInt8](repeating: 1, count: 4096)
        let count = 200
        guard let call = BareMachine.flush(file) else { throw LoadError("\(path) cannot be flushed to its drive") }
        let appending = times(of: count) { _ in
            _ = write(file, page, page.count)
            BareMachine.flush(file)
        }
        let overwriting = times(of: appending.count) { index in
            _ = pwrite(file, page, page.count, off_t(index * page.count))
            BareMachine.flush(file)
        }
        return (appending, overwriting, call)
    }

    private static func pingPongMicroseconds() throws -> Double {
        let (own, echo) = try BareMachine.connection()
        defer {
            close(own)
            close(echo)
        }
        let thread = Thread {
            var bytes = [UInt8](repeating: 0, count: 100)
            while case let count = recv(echo, &bytes, bytes.count, Int32(MSG_WAITALL)), count == bytes.count {
                send(echo, bytes, bytes.count, 0)
            }
        }
        thread.start()
        var bytes = [UInt8](repeating: 0, count: 100)
        let found = times(of: 2_000) { _ in
            send(own, bytes, bytes.count, 0)
            recv(own, &bytes, bytes.count, Int32(MSG_WAITALL))
        }
        return Figure.median(found) ?? 0
    }

    /// Runs the body `count` times or for a second, whichever ends first, and returns the sorted times in microseconds.
    private static func times(of count: Int, _ body: (Int) -> Void) -> [Double] {
        var times: [Double] = []
        let end = ContinuousClock.now + .seconds(1)
        for index in 0..<count where index == 0 || .now < end {
            let begin = ContinuousClock.now
            body(index)
            times.append((ContinuousClock.now - begin) / .microseconds(1))
        }
        return times.sorted()
    }
}
