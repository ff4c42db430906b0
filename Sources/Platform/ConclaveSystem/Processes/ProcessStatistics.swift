import CConclavePlatform
import ConclaveLibC

/// The resource usage of this process, for the admin commands. A value is `nil` if the platform does not report it.
package struct ProcessStatistics: Equatable, Sendable {
    package var openDescriptors: Int?
    package var maximumDescriptors: Int?
    package var residentBytes: Int?
    /// CPU time that all threads have used, in microseconds: getrusage(2).
    package var processorMicroseconds: Int64

    /// Measures the current usage. The cost is linear in the number of open descriptors.
    package static func current() -> ProcessStatistics {
        var usage = rusage()
        #if canImport(Glibc)
        getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage)
        #else
        getrusage(Int32(RUSAGE_SELF), &usage)
        #endif
        let microseconds =
            Int64(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1_000_000
            + Int64(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec)
        return ProcessStatistics(
            openDescriptors: countDescriptors(), maximumDescriptors: descriptorLimits()?.soft,
            residentBytes: residentBytes(), processorMicroseconds: microseconds)
    }

    /// Returns the soft and hard limits on open descriptors (RLIMIT_NOFILE).
    package static func descriptorLimits() -> (soft: Int, hard: Int)? {
        var limits = rlimit()
        #if canImport(Glibc)
        guard getrlimit(__rlimit_resource_t(UInt32(RLIMIT_NOFILE.rawValue)), &limits) == 0 else { return nil }
        #else
        guard getrlimit(RLIMIT_NOFILE, &limits) == 0 else { return nil }
        #endif
        return (Int(clamping: limits.rlim_cur), Int(clamping: limits.rlim_max))
    }

    /// Raises the soft limit on open descriptors as far as the system allows. Servers call this when they start.
    /// - Returns: the limit afterwards.
    @discardableResult
    package static func raiseDescriptorLimit() -> Int? {
        guard let limits = descriptorLimits() else { return nil }
        let wanted = raisedLimit(soft: limits.soft, hard: limits.hard, ceiling: descriptorCeiling)
        return wanted > limits.soft && setDescriptorLimits(soft: wanted, hard: limits.hard) ? wanted : limits.soft
    }

    /// Computes the new soft limit. The result is never below `soft`, because a program that embeds a server may
    /// already have raised the limit further.
    package static func raisedLimit(soft: Int, hard: Int, ceiling: Int) -> Int { max(soft, min(hard, ceiling)) }

    /// Darwin's hard limit is usually infinite, and `kern.maxfilesperproc` is the real one.
    private static var descriptorCeiling: Int {
        #if canImport(Darwin)
        var (count, size) = (Int32(0), MemoryLayout<Int32>.size)
        return Int(sysctlbyname("kern.maxfilesperproc", &count, &size, nil, 0) == 0 ? count : OPEN_MAX)
        #else
        return .max
        #endif
    }

    private static func setDescriptorLimits(soft: Int, hard: Int) -> Bool {
        var limits = rlimit(rlim_cur: rlim_t(soft), rlim_max: rlim_t(hard))
        #if canImport(Glibc)
        return setrlimit(__rlimit_resource_t(UInt32(RLIMIT_NOFILE.rawValue)), &limits) == 0
        #else
        return setrlimit(RLIMIT_NOFILE, &limits) == 0
        #endif
    }

    private static func countDescriptors() -> Int? {
        #if os(Linux)
        let folder = "/proc/self/fd"
        #else
        let folder = "/dev/fd"
        #endif
        guard let stream = opendir(folder) else { return errno == EMFILE ? descriptorLimits()?.soft : nil }
        defer { closedir(stream) }
        var count = 0
        while readdir(stream) != nil { count += 1 }
        // Do not count `.`, `..` and the descriptor of the directory being read.
        return max(0, count - 3)
    }

    private static func residentBytes() -> Int? {
        #if canImport(Darwin)
        let bytes = conclave_resident_bytes()
        return bytes < 0 ? nil : Int(bytes)
        #else
        // The file lists sizes in pages, and the second is the resident size.
        return secondNumber(in: "/proc/self/statm").map { Int($0) * Int(sysconf(Int32(_SC_PAGESIZE))) }
        #endif
    }

    /// Returns how long the calling thread has waited in the run queue, minus the CPU time of the process's other
    /// threads. Returns `nil` on systems other than Linux.
    ///
    /// The subtraction discounts waiting that the process causes itself. Under a container's CPU limit, a thread waits
    /// because the other threads have used up the quota, and another server would do no better under that load.
    ///
    /// Source: Linux, Documentation/scheduler/sched-stats.rst.
    package static func threadWaitMilliseconds() -> Int64? {
        #if os(Linux)
        guard let waited = secondNumber(in: "/proc/thread-self/schedstat") else { return nil }
        // These are CLOCK_PROCESS_CPUTIME_ID and CLOCK_THREAD_CPUTIME_ID from linux/time.h, which not every C library's
        // Swift module exports.
        let (process, thread): (clockid_t, clockid_t) = (2, 3)
        func nanoseconds(_ clock: clockid_t) -> Int64 {
            var time = timespec()
            clock_gettime(clock, &time)
            return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
        }
        return (waited - nanoseconds(process) + nanoseconds(thread)) / 1_000_000
        #else
        return nil
        #endif
    }

    private static func secondNumber(in path: String) -> Int64? {
        #if os(Linux)
        let number = open(path, O_RDONLY | O_CLOEXEC)
        guard number >= 0 else { return nil }
        let file = FileDescriptor(rawValue: number)
        defer { file.close() }
        let text = withUnsafeTemporaryAllocation(byteCount: 256, alignment: 1) { buffer -> String in
            guard case .bytes(let count) = file.read(into: buffer) else { return "" }
            return String(decoding: buffer[..<count], as: UTF8.self)
        }
        return text.split(separator: " ").dropFirst().first.flatMap { Int64($0) }
        #else
        return nil
        #endif
    }
}
