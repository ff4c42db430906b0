import CConclavePlatform
import ConclaveLibC

/// What the system says of this process, for admin words. A number is `nil` where the platform gives none.
package struct ProcessStatistics: Equatable, Sendable {
    package var openDescriptors: Int?
    package var maximumDescriptors: Int?
    package var residentBytes: Int?
    /// CPU time that all threads have used, in microseconds: getrusage(2).
    package var processorMicroseconds: Int64

    /// Asks now. Cost: the number of open descriptors.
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

    /// getrlimit(RLIMIT_NOFILE)
    package static func descriptorLimits() -> (soft: Int, hard: Int)? {
        var limits = rlimit()
        #if canImport(Glibc)
        guard getrlimit(__rlimit_resource_t(UInt32(RLIMIT_NOFILE.rawValue)), &limits) == 0 else { return nil }
        #else
        guard getrlimit(RLIMIT_NOFILE, &limits) == 0 else { return nil }
        #endif
        return (Int(clamping: limits.rlim_cur), Int(clamping: limits.rlim_max))
    }

    /// setrlimit(RLIMIT_NOFILE): raises the number of descriptors as far as the system allows. Servers do so at their start.
    /// - Returns: the limit afterwards.
    @discardableResult
    package static func raiseDescriptorLimit() -> Int? {
        guard let limits = descriptorLimits() else { return nil }
        let wanted = raisedLimit(soft: limits.soft, hard: limits.hard, ceiling: descriptorCeiling)
        return wanted > limits.soft && setDescriptorLimits(soft: wanted, hard: limits.hard) ? wanted : limits.soft
    }

    /// Never less than `soft`: a program that embeds a server may have asked for more.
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
        // Without the two dots and the folder itself.
        return max(0, count - 3)
    }

    private static func residentBytes() -> Int? {
        // Pages: size, resident, shared ...
        secondNumber(in: "/proc/self/statm").map { Int($0) * Int(sysconf(Int32(_SC_PAGESIZE))) }
    }

    /// For how long the calling thread has been ready and not run, less the CPU time of the process's other threads. Only Linux tells.
    ///
    /// Under a container's CPU limit a thread waits because the others have used the quota, and another server would do no better.
    ///
    /// Source: Linux, Documentation/scheduler/sched-stats.rst.
    package static func threadWaitMilliseconds() -> Int64? {
        #if os(Linux)
        guard let waited = secondNumber(in: "/proc/thread-self/schedstat") else { return nil }
        // CLOCK_PROCESS_CPUTIME_ID and CLOCK_THREAD_CPUTIME_ID of linux/time.h, which not every platform's module exports.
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
