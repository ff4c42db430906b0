import Foundation

/// Reads the resource usage of the processes of a server or an ensemble, from their processor clocks, /proc/PID/status
/// and /proc/PID/io.
package struct ServerProcess: Sendable {
    package let pids: [Int32]
    /// Asks the servers for their resident memory, which works on systems without /proc too.
    package var reportedResidentBytes: @Sendable () -> Int? = { nil }

    package init(pid: Int32) { pids = [pid] }

    /// Combines several processes, whose usage is summed.
    package init(pids: [Int32]) { self.pids = pids }

    /// User and system time of all threads, in seconds, to the nanosecond: clock_getcpuclockid(3).
    package func processorSeconds() -> Double? { sum(Self.processorSeconds) }

    /// Resident memory in bytes. /proc is read only for servers that do not report it, such as Apache's.
    package func residentBytes() -> Int? { reportedResidentBytes() ?? sum(Self.residentBytes) }

    /// The bytes that the processes caused to be written to storage, in whole pages.
    package func storageBytes() -> Int? { sum(Self.storageBytes) }

    /// Sums a value over the processes. Returns `nil` if there are none, or if the value of one is unavailable.
    private func sum<N: AdditiveArithmetic>(_ of: (Int32) -> N?) -> N? {
        var sum = N.zero
        for pid in pids {
            guard let one = of(pid) else { return nil }
            sum += one
        }
        return pids.isEmpty ? nil : sum
    }

    private static func processorSeconds(_ pid: Int32) -> Double? {
        #if os(Linux)
        var clock = clockid_t()
        var time = timespec()
        guard clock_getcpuclockid(pid, &clock) == 0, clock_gettime(clock, &time) == 0 else { return nil }
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
        #else
        return nil
        #endif
    }

    private static func residentBytes(_ pid: Int32) -> Int? {
        guard let text = try? String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8) else { return nil }
        for line in text.split(separator: "\n") where line.hasPrefix("VmRSS:") {
            guard let kibibytes = line.split(whereSeparator: { $0 == " " || $0 == "\t" }).dropFirst().first else {
                break
            }
            return Int(kibibytes).map { $0 * 1024 }
        }
        return nil
    }

    private static func storageBytes(_ pid: Int32) -> Int? {
        guard let text = try? String(contentsOfFile: "/proc/\(pid)/io", encoding: .utf8) else { return nil }
        for line in text.split(separator: "\n") where line.hasPrefix("write_bytes:") {
            return line.split(separator: " ").last.flatMap { Int($0) }
        }
        return nil
    }
}

/// The resource usage of this process, which shows whether the generator is cheap compared with the server.
package enum Generator {
    package static func processorSeconds() -> Double {
        #if os(Linux)
        ServerProcess(pid: getpid()).processorSeconds() ?? 0
        #else
        var usage = rusage()
        getrusage(RUSAGE_SELF, &usage)
        return [usage.ru_utime, usage.ru_stime].reduce(0) { $0 + Double($1.tv_sec) + Double($1.tv_usec) / 1e6 }
        #endif
    }
}
