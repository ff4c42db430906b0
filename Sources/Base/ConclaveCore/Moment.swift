/// A reading of two clocks: the monotonic clock, which drives timeouts, and the wall clock, whose time is stored and
/// displayed.
package struct Moment: Hashable, Sendable {
    package var now: Instant
    package var wall: WallTime

    package init(_ now: Instant, _ wall: WallTime) {
        self.now = now
        self.wall = wall
    }
}
