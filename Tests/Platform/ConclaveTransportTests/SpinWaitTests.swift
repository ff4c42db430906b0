import ConclaveTransport
import Testing

struct SpinWaitTests {
    /// How often a loop stays awake in 10,000 waits, with success and in vain.
    private func count(_ isShort: (_ wait: Int, _ isAwake: Bool) -> Bool) -> (won: Int, lost: Int) {
        var (spinWait, won, lost) = (SpinWait(), 0, 0)
        for wait in 0..<10_000 {
            let isShort = isShort(wait, spinWait.shouldSpin)
            if spinWait.shouldSpin { if isShort { won += 1 } else { lost += 1 } }
            spinWait.waited(nanoseconds: isShort ? SpinWait.nanoseconds - 1 : SpinWait.nanoseconds)
        }
        return (won, lost)
    }

    @Test("An event loop spins for short waits and sleeps for long waits, even when they alternate")
    func patterns() {
        #expect(count { _, _ in false } == (0, 0))
        #expect(count { _, _ in true } == (9_998, 0))
        #expect(count { wait, _ in wait.isMultiple(of: 2) } == (4_999, 0))
    }

    @Test("An event loop soon stops spinning if spinning itself makes the waits long, as on a single processor")
    func oneProcessor() { #expect(count { _, isAwake in !isAwake }.lost < 50) }
}
