import ConclaveConsensus
import ConclaveCore
import Testing

struct SendWindowTests {
    /// How many writes of 1 MB are on their way in each round, if all of them take so long together.
    private func rounds(roundTrip: Int64, _ milliseconds: (Int) -> Int64) -> [Int] {
        var (window, now) = (SendWindow(leastBytes: 512 << 10), Instant(milliseconds: 1_000))
        window.setRoundTrip(milliseconds: roundTrip)
        return (0..<6).map { _ in
            var count = 0
            while window.admits(1_000_000, now: now) { count += 1 }
            now = now.advanced(byMilliseconds: milliseconds(count))
            window.arrived(count * 1_000_000, now: now)
            return count
        }
    }

    @Test("At 5 Mbit/s the send window admits only one 1 MB write at a time")
    func slowLink() { #expect(rounds(roundTrip: 0) { Int64($0) * 1_600 } == [1, 1, 1, 1, 1, 1]) }

    @Test(
        "On a fast link the send window doubles with each round trip, whether that takes 1 ms or 300 ms",
        arguments: [1, 300])
    func fastLink(_ roundTrip: Int64) { #expect(rounds(roundTrip: roundTrip) { _ in roundTrip }[5] >= 14) }
}
