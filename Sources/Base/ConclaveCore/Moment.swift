/// A moment by both clocks: the one that only goes forward, which decides, and the time of day, which is stored and read by people.
package struct Moment: Hashable, Sendable {
    package var now: Instant
    package var wall: WallTime

    package init(_ now: Instant, _ wall: WallTime) {
        self.now = now
        self.wall = wall
    }
}
