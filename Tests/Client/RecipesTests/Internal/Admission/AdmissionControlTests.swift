import ConclaveCore
import TestLanes
import Testing

@testable import Recipes

@Suite("The admission control of one session at one path")
struct AdmissionControlTests {
    private typealias Control = AdmissionControl<String>

    private func at(_ milliseconds: Int64) -> Instant { Instant.start.advanced(byMilliseconds: milliseconds) }

    private func call(at start: Int64, timeout: Duration? = .milliseconds(200)) -> Control.Call {
        Control.Call(start: at(start), deadline: timeout.map(at(start).advanced(by:)))
    }

    /// Returns a control at which `count` calls from time 0 have given up at 200 ms and have been cleaned up.
    private func control(afterGiveUps count: Int, timeout: Duration? = .milliseconds(200)) -> Control {
        var control = Control()
        for _ in 0..<count { _ = control.admit(now: at(0)) }
        for _ in 0..<count { control.abandoned(call(at: 0, timeout: timeout), now: at(200)) }
        for _ in 0..<count { control.cleanedUp(now: at(200)) }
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
        control.awaitsCleanup = true
        #expect(offer(["a", "b", "c"], to: &control, at: 200) == [])
        #expect(admitted(by: &control, at: 390) == [])
        control.cleanedUp(now: at(390))
        #expect(admitted(by: &control, at: 390) == ["a", "b", "c"])
    }

    @Test("Concurrent calls are limited after eight give-ups within a second, but not after seven")
    func threshold() {
        var (calm, overloaded) = (control(afterGiveUps: 7), control(afterGiveUps: 8))
        #expect(offer(["a", "b"], to: &calm, at: 200) == ["a", "b"])
        #expect(offer(["a", "b"], to: &overloaded, at: 200) == ["a"])
    }

    @Test("A call that gives up directly behind the holder ends the limit, unless another has succeeded meanwhile")
    func slowHolder() {
        var (slow, busy) = (control(afterGiveUps: 8), control(afterGiveUps: 8))
        #expect(offer(["a", "b", "c"], to: &slow, at: 200) == ["a"])
        slow.metSlowHolder(admittedAt: at(200))
        #expect(admitted(by: &slow, at: 300) == ["b", "c"])

        #expect(offer(["a"], to: &busy, at: 200) == ["a"])
        #expect(offer(["patient"], to: &busy, at: 200, timeout: .seconds(9)) == [])
        #expect(admitted(by: &busy, at: 200) == ["patient"])
        #expect(offer(["b", "c", "d"], to: &busy, at: 200) == [])
        busy.succeeded(now: at(210))
        busy.metSlowHolder(admittedAt: at(200))
        #expect(admitted(by: &busy, at: 220) == ["b"])
    }

    @Test("The success that admits a call does not hide the slow holder that this call meets")
    func slowHolderAfterSuccess() {
        var control = control(afterGiveUps: 8)
        #expect(offer(["a", "b", "c", "d"], to: &control, at: 200) == ["a"])
        control.succeeded(now: at(210))
        #expect(admitted(by: &control, at: 210) == ["b"])
        control.metSlowHolder(admittedAt: at(210))
        #expect(admitted(by: &control, at: 220) == ["c", "d"])
    }

    @Test("All held-back calls are admitted a second after the last give-up")
    func endOfOverload() {
        var control = control(afterGiveUps: 8, timeout: nil)
        #expect(offer(["a", "b", "c"], to: &control, at: 200, timeout: nil) == ["a"])
        #expect(control.overloadEnd(now: at(200)) == at(1_200))
        #expect(admitted(by: &control, at: 1_199) == [])
        #expect(admitted(by: &control, at: 1_200) == ["b", "c"])
    }

    @Test("The admission limit grows with the backlog after a success however slow, and is halved after a give-up")
    func limit() {
        var control = control(afterGiveUps: 8)
        #expect(offer(["slow"], to: &control, at: 200) == ["slow"])
        _ = offer((0..<40).map { "\($0)" }, to: &control, at: 325)
        control.succeeded(now: at(325))
        #expect(admitted(by: &control, at: 325).count == 6)
        control.abandoned(call(at: 325), now: at(525))
        #expect(control.limit == 3)
    }

    @Test("Calls that have lost their time while they were held back neither take free places nor lower the limit")
    func ownFailures() {
        var control = control(afterGiveUps: 8)
        _ = offer(["active"], to: &control, at: 200)
        let numbers = (0..<40).map { control.enqueue(call(at: 200), "\($0)") }
        _ = offer(["fresh"], to: &control, at: 325)
        control.succeeded(now: at(325))
        #expect(admitted(by: &control, at: 325) == ["fresh"])
        for number in numbers { _ = control.withdraw(number, now: at(400)) }
        #expect(offer(["a", "b", "c", "d", "e", "f"], to: &control, at: 400).count == 5)
    }

    @Test(
        "The limit does not apply to calls with more than twice the time of those that give up", arguments: [400, 401])
    func patientCalls(timeout: Int) {
        var control = control(afterGiveUps: 8)
        _ = offer(["active", "a", "b"], to: &control, at: 200, timeout: .milliseconds(timeout))
        #expect(admitted(by: &control, at: 200) == (timeout > 400 ? ["a", "b"] : []))
    }

    @Test(
        "A held-back call is passed over only in favour of a call with a later deadline",
        arguments: UInt64(1)...effort(5, full: 20))
    func laterDeadline(seed: UInt64) throws {
        var (random, control) = (SeededRandom(seed: seed), control(afterGiveUps: 8))
        var waiting: [(name: String, number: Int, deadline: Int64)] = []
        _ = control.admit(now: at(200))
        for time in Int64(200)..<1_200 {
            for late in waiting where late.deadline == time { _ = control.withdraw(late.number, now: at(time)) }
            waiting.removeAll { $0.deadline == time }
            let timeout = Int64(20) << Int.random(in: 0...5, using: &random)
            let number = control.enqueue(call(at: time, timeout: .milliseconds(timeout)), "\(time)")
            waiting.append(("\(time)", number, time + timeout))
            guard time % 4 == 0 else { continue }
            control.ended()
            let name = control.admitNext(now: at(time))
            let index = try #require(waiting.firstIndex { $0.name == name })
            let chosen = waiting.remove(at: index)
            #expect(waiting[..<index].allSatisfy { $0.deadline < chosen.deadline })
        }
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

    @Test(
        "Every held-back call is either admitted or withdrawn exactly once", arguments: UInt64(1)...effort(2, full: 20))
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
