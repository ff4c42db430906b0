import ConclaveCore
import Testing

@testable import Recipes

@Suite("The admission control of one session at one path")
struct AdmissionControlTests {
    private typealias Control = AdmissionControl<String>

    private func at(_ milliseconds: Int64) -> Instant { Instant.start.advanced(byMilliseconds: milliseconds) }

    private func call(at start: Int64, timeout: Duration? = .milliseconds(200)) -> Control.Call {
        Control.Call(start: at(start), timeout: timeout)
    }

    /// Returns a control at which `count` calls from time 0 have given up at 200 ms and have been cleaned up.
    private func control(afterGiveUps count: Int, timeout: Duration? = .milliseconds(200)) -> Control {
        var control = Control()
        for _ in 0..<count { _ = control.admit(now: at(0)) }
        for _ in 0..<count { control.abandoned(call(at: 0, timeout: timeout), now: at(200)) }
        for _ in 0..<count { control.cleanedUp() }
        return control
    }

    /// Offers calls that are held back unless they are admitted, and returns the names of the admitted ones.
    private func offer(
        _ names: [String], to control: inout Control, at time: Int64, timeout: Duration? = .milliseconds(200)
    ) -> [String] {
        names.filter { name in
            if control.admit(now: at(time)) { return true }
            _ = control.enqueue(call(at: time, timeout: timeout), name)
            return false
        }
    }

    private func admitted(by control: inout Control, at time: Int64) -> [String] {
        var names: [String] = []
        while let name = control.admitNext(now: at(time)) { names.append(name) }
        return names
    }

    @Test("Calls wait while an abandoned call is cleaned up, and are then admitted in order of arrival")
    func cleanup() {
        var control = Control()
        #expect(offer(["first"], to: &control, at: 0) == ["first"])
        control.abandoned(call(at: 0), now: at(200))
        #expect(offer(["a", "b", "c"], to: &control, at: 200) == [])
        #expect(admitted(by: &control, at: 390) == [])
        control.cleanedUp()
        #expect(admitted(by: &control, at: 390) == ["a", "b", "c"])
    }

    @Test("Concurrent calls are limited after eight give-ups within a second, but not after seven")
    func threshold() {
        var (calm, overloaded) = (control(afterGiveUps: 7), control(afterGiveUps: 8))
        #expect(offer(["a", "b"], to: &calm, at: 200) == ["a", "b"])
        #expect(offer(["a", "b"], to: &overloaded, at: 200) == ["a"])
    }

    @Test("All held-back calls are admitted a second after the last give-up")
    func endOfOverload() {
        var control = control(afterGiveUps: 8)
        #expect(offer(["a", "b", "c"], to: &control, at: 200, timeout: nil) == ["a"])
        #expect(control.overloadEnd(now: at(200)) == at(1_200))
        #expect(admitted(by: &control, at: 1_199) == [])
        #expect(admitted(by: &control, at: 1_200) == ["b", "c"])
    }

    @Test("The admission limit grows after an early success, and shrinks after a late one")
    func limit() {
        var control = control(afterGiveUps: 8)
        #expect(offer(["a", "b", "c", "d"], to: &control, at: 200) == ["a"])
        control.succeeded(call(at: 200), admittedAt: at(200), now: at(210))
        #expect(admitted(by: &control, at: 210) == ["b", "c"])
        control.succeeded(call(at: 200), admittedAt: at(210), now: at(290))
        #expect(admitted(by: &control, at: 290) == [])
    }

    @Test("The admission limit does not change after a success that is neither early nor late")
    func steadyLimit() {
        var control = control(afterGiveUps: 8)
        #expect(offer(["a", "b", "c", "d", "e"], to: &control, at: 200) == ["a"])
        control.succeeded(call(at: 200), admittedAt: at(200), now: at(210))
        #expect(admitted(by: &control, at: 210) == ["b", "c"])
        control.succeeded(call(at: 200), admittedAt: at(210), now: at(238))
        #expect(admitted(by: &control, at: 238) == ["d"])
    }

    @Test("The admission limit recovers on idle servers whose every reply takes a third of the timeout")
    func slowServers() {
        var control = control(afterGiveUps: 8)
        var active = offer((0..<100).map { "\($0)" }, to: &control, at: 200).count
        for time in [266, 332, 398] as [Int64] {
            for _ in 0..<active { control.succeeded(call(at: 200), admittedAt: at(time - 66), now: at(time)) }
            active = admitted(by: &control, at: time).count
        }
        #expect(active == 8)
    }

    @Test("Under overload a call that has used a quarter of its timeout is passed over, but not one without a timeout")
    func passingOver() {
        var control = control(afterGiveUps: 8)
        #expect(offer(["active", "late"], to: &control, at: 200) == ["active"])
        _ = offer(["patient"], to: &control, at: 200, timeout: nil)
        _ = offer(["fresh", "newest"], to: &control, at: 300)
        var order: [String] = []
        for _ in 0..<4 {
            control.ended()
            order += admitted(by: &control, at: 310)
        }
        #expect(order == ["patient", "fresh", "newest", "late"])
    }

    @Test("A call without a timeout is admitted first once it has waited longer than the cancelled calls did")
    func noStarvation() {
        var control = control(afterGiveUps: 8, timeout: nil)
        #expect(offer(["active", "patient"], to: &control, at: 200, timeout: nil) == ["active"])
        _ = offer(["a", "b"], to: &control, at: 350, timeout: nil)
        control.ended()
        #expect(admitted(by: &control, at: 350) == ["a"])
        control.ended()
        #expect(admitted(by: &control, at: 401) == ["patient"])
    }

    @Test("Every held-back call is either admitted or withdrawn exactly once", arguments: 1...20)
    func accounting(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var control = control(afterGiveUps: 8)
        var (waiting, active) = (Set<Int>(), 0)
        for time in Int64(200)..<2_200 {
            switch Int.random(in: 0..<6, using: &random) {
            case 0...2:
                if control.admit(now: at(time)) {
                    active += 1
                } else {
                    waiting.insert(control.enqueue(call(at: time), "\(time)"))
                }
            case 3 where active > 0:
                control.ended()
                active -= 1
            default:
                // A call that has been admitted meanwhile cannot withdraw.
                guard let number = waiting.sorted().randomElement(using: &random) else { break }
                waiting.remove(number)
                let count = control.waitingCount
                let hasWithdrawn = control.withdraw(number, now: at(time))
                #expect(control.waitingCount == count - (hasWithdrawn ? 1 : 0))
            }
            active += admitted(by: &control, at: time).count
        }
        active += admitted(by: &control, at: 10_000).count
        for _ in 0..<active { control.ended() }
        #expect(control.isIdle)
    }
}
