import ConclaveCore
import ConclaveLibC

/// The machine's clocks.
package enum SystemClock {
    /// Reads the monotonic clock that keeps counting while the machine is suspended: CLOCK_BOOTTIME on Linux, and
    /// mach_continuous_time on Darwin.
    package static func now() -> Instant {
        #if canImport(Darwin)
        let ticks = mach_continuous_time()
        let scaled = ticks.multipliedFullWidth(by: UInt64(ticksToNanoseconds.numer))
        let nanoseconds = UInt64(ticksToNanoseconds.denom).dividingFullWidth(scaled).quotient
        return Instant(nanoseconds: Int64(clamping: nanoseconds))
        #else
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return Instant(nanoseconds: Int64(time.tv_sec) &* 1_000_000_000 &+ Int64(time.tv_nsec))
        #endif
    }

    /// The time of day: clock_gettime(CLOCK_REALTIME), in milliseconds since 1970.
    package static func wallTime() -> WallTime {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return WallTime(milliseconds: Int64(time.tv_sec) &* 1_000 &+ Int64(time.tv_nsec) / 1_000_000)
    }

    package static func moment() -> Moment { Moment(now(), wallTime()) }

    #if canImport(Darwin)
    private static let ticksToNanoseconds: mach_timebase_info_data_t = {
        var info = mach_timebase_info_data_t()
        mach_timebase_info(&info)
        return info
    }()
    #endif
}
