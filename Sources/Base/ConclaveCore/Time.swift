#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// A point on a monotonic clock, in nanoseconds from an arbitrary origin. The clock keeps running while the host is
/// suspended.
///
/// State machines never read a clock. They receive the current instant with each event.
@usableFromInline
package struct Instant: Hashable, Comparable, Sendable {
    @usableFromInline package var nanoseconds: Int64

    @inlinable
    package init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    @inlinable
    package init(milliseconds: Int64) { nanoseconds = milliseconds &* 1_000_000 }

    package static let start = Instant(nanoseconds: 0)
    package static let distantFuture = Instant(nanoseconds: .max)

    package var milliseconds: Int64 { nanoseconds / 1_000_000 }

    @inlinable
    package static func < (left: Instant, right: Instant) -> Bool { left.nanoseconds < right.nanoseconds }

    /// Adds a number of milliseconds. On overflow, this returns `start` or `distantFuture` instead of trapping.
    package func advanced(byMilliseconds milliseconds: Int64) -> Instant {
        let (delta, overflow) = milliseconds.multipliedReportingOverflow(by: 1_000_000)
        guard !overflow else { return milliseconds < 0 ? .start : .distantFuture }
        let (sum, carried) = nanoseconds.addingReportingOverflow(delta)
        return carried ? (delta < 0 ? .start : .distantFuture) : Instant(nanoseconds: sum)
    }

    /// Adds a duration. On overflow, this returns `start` or `distantFuture` instead of trapping.
    package func advanced(by duration: Duration) -> Instant {
        let (seconds, attoseconds) = duration.components
        let (whole, overflow) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        let (delta, carried) = whole.addingReportingOverflow(attoseconds / 1_000_000_000)
        guard !overflow, !carried else { return seconds < 0 ? .start : .distantFuture }
        let (sum, isTooFar) = nanoseconds.addingReportingOverflow(delta)
        return isTooFar ? (delta < 0 ? .start : .distantFuture) : Instant(nanoseconds: sum)
    }

    /// Returns the time elapsed since `earlier`, which is negative if `earlier` is after this instant.
    package func duration(since earlier: Instant) -> Duration {
        let (difference, overflow) = nanoseconds.subtractingReportingOverflow(earlier.nanoseconds)
        return .nanoseconds(overflow ? (earlier > self ? .min : .max) : difference)
    }

    /// Milliseconds from an earlier moment to this one, rounded down; negative if `earlier` is later.
    package func milliseconds(since earlier: Instant) -> Int64 {
        let (difference, overflow) = nanoseconds.subtractingReportingOverflow(earlier.nanoseconds)
        return overflow ? .max : difference / 1_000_000
    }
}

/// A wall-clock time in milliseconds since 1970. Use it for timestamps such as ctime and mtime, and never for timeouts.
package struct WallTime: Hashable, Sendable {
    package var milliseconds: Int64

    @inlinable
    package init(milliseconds: Int64) { self.milliseconds = milliseconds }
}

extension Date {
    /// Creates a date from milliseconds since 1970.
    package init(milliseconds: Int64) { self.init(timeIntervalSince1970: Double(milliseconds) / 1_000) }

    /// The date in milliseconds since 1970, rounded. A value out of range is clamped, and NaN becomes `Int64.max`.
    package var milliseconds: Int64 {
        Int64(exactly: (timeIntervalSince1970 * 1_000).rounded()) ?? (timeIntervalSince1970 < 0 ? .min : .max)
    }
}
