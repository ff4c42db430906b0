import ConclaveCore
import ConclaveTree
import Testing

/// When sessions end.
@Suite struct SessionExpiryTests {
    private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }
    private let session = SessionID(rawValue: 7)

    @Test(
        "A session expires at the end of the bucket in which its timeout falls",
        arguments: [1, 7, 100, 3000] as [Int64])
    func boundaries(width: Int64) {
        for now in [0, 1, width - 1, width, width + 1, 10 * width, 12_345] {
            for timeout in [0, 1, width - 1, width, 2 * width, 2 * width + 1, 10_000] {
                var expiry = SessionExpiry(bucketMilliseconds: width)
                expiry.add(session, timeoutMilliseconds: timeout, now: at(now))
                let end = ((now + timeout) / width + 1) * width
                #expect(expiry.end(of: session) == at(end))
                #expect(expiry.nextDeadline == at(end))
                #expect(expiry.expire(now: at(end - 1)).isEmpty)
                #expect(expiry.expire(now: at(end)) == [session])
                #expect(end > now + timeout && end <= now + timeout + width)
                #expect(expiry.count == 0)
                #expect(expiry.nextDeadline == nil)
            }
        }
    }

    @Test("Touching a session restarts its timeout without moving the next sweep before the old deadline")
    func touch() {
        var expiry = SessionExpiry(bucketMilliseconds: 100)
        expiry.add(session, timeoutMilliseconds: 1000, now: at(0))
        let isKnown = expiry.touch(session, now: at(950))
        #expect(isKnown)
        #expect(expiry.end(of: session) == at(2000))
        #expect(expiry.nextDeadline == at(1100))
        #expect(expiry.expire(now: at(1100)).isEmpty)
        #expect(expiry.nextDeadline == at(2000))
        #expect(expiry.expire(now: at(1999)).isEmpty)
        #expect(expiry.expire(now: at(2000)) == [session])
        let isStillKnown = expiry.touch(session, now: at(2000))
        #expect(!isStillKnown)
    }

    @Test("Touching a session with an earlier time does not change its expiry")
    func pastTouch() {
        var expiry = SessionExpiry(bucketMilliseconds: 100)
        expiry.add(session, timeoutMilliseconds: 1000, now: at(500))
        let isKnown = expiry.touch(session, now: at(0))
        #expect(isKnown)
        #expect(expiry.end(of: session) == at(1600))
    }

    @Test("A late sweep expires every overdue session but not one that was touched meanwhile")
    func lateSweep() {
        var expiry = SessionExpiry(bucketMilliseconds: 10)
        for number in 1...50 as ClosedRange<Int64> {
            expiry.add(SessionID(rawValue: number), timeoutMilliseconds: number * 10, now: at(0))
        }
        expiry.touch(SessionID(rawValue: 3), now: at(290))
        let expired = expiry.expire(now: at(310))
        #expect(expired == (1...30).filter { $0 != 3 }.map { SessionID(rawValue: $0) })
        #expect(expiry.end(of: SessionID(rawValue: 3)) == at(330))
    }

    @Test("Sessions that expire together are returned in order of their unsigned ids")
    func sorted() {
        var expiry = SessionExpiry(bucketMilliseconds: 10)
        for number in [5, -1, 3, .min, 4] as [Int64] {
            expiry.add(SessionID(rawValue: number), timeoutMilliseconds: 10, now: at(0))
        }
        #expect(expiry.expire(now: at(20)).map(\.rawValue) == [3, 4, 5, .min, -1])
    }

    @Test("A session that is removed and added again does not expire at its old deadline")
    func removed() {
        var expiry = SessionExpiry(bucketMilliseconds: 10)
        expiry.add(session, timeoutMilliseconds: 10, now: at(0))
        expiry.remove(session)
        #expect(!expiry.contains(session))
        expiry.add(session, timeoutMilliseconds: 100, now: at(5))
        #expect(expiry.expire(now: at(20)).isEmpty)
        #expect(expiry.expire(now: at(110)) == [session])
    }

    @Test("Adding a session again replaces its timeout, whether the new one is shorter or longer")
    func readded() {
        var expiry = SessionExpiry(bucketMilliseconds: 10)
        expiry.add(session, timeoutMilliseconds: 1000, now: at(0))
        expiry.add(session, timeoutMilliseconds: 50, now: at(0))
        #expect(expiry.timeoutMilliseconds(of: session) == 50)
        #expect(expiry.expire(now: at(60)) == [session])
        #expect(expiry.expire(now: at(2000)).isEmpty)
        for timeout: Int64 in [50, 1000] { expiry.add(session, timeoutMilliseconds: timeout, now: at(2000)) }
        #expect(expiry.expire(now: at(2999)).isEmpty)
        #expect(expiry.expire(now: at(3010)) == [session])
    }

    @Test("A session that is added again on every ping causes at most one sweep per timeout")
    func pinged() {
        var expiry = SessionExpiry(bucketMilliseconds: 10)
        var wakeUps = 0
        for now in stride(from: 0 as Int64, to: 10_000, by: 100) {
            if let deadline = expiry.nextDeadline, deadline <= at(now) {
                #expect(expiry.expire(now: at(now)).isEmpty)
                wakeUps += 1
            }
            expiry.add(session, timeoutMilliseconds: 1000, now: at(now))
        }
        #expect(wakeUps <= 10)
    }

    @Test("Restarting session expiry, as a new leader does, gives every session its full timeout")
    func restart() {
        var expiry = SessionExpiry(bucketMilliseconds: 10)
        for number in 1...5 as ClosedRange<Int64> {
            expiry.add(SessionID(rawValue: number), timeoutMilliseconds: 100, now: at(0))
        }
        expiry.restart(now: at(1000))
        #expect(expiry.expire(now: at(1109)).isEmpty)
        #expect(expiry.expire(now: at(1110)).count == 5)
    }

    @Test("Extreme timeouts, times and bucket widths neither trap nor expire a session early")
    func absurd() {
        var expiry = SessionExpiry(bucketMilliseconds: 0)
        expiry.add(session, timeoutMilliseconds: .max, now: at(5))
        #expect(expiry.expire(now: at(1_000_000_000)).isEmpty)
        expiry.add(session, timeoutMilliseconds: -5, now: at(5))
        #expect(expiry.end(of: session) == at(6))
        expiry.add(session, timeoutMilliseconds: 10, now: Instant(nanoseconds: .min))
        expiry.add(session, timeoutMilliseconds: 10, now: .distantFuture)
        let isKnown = expiry.touch(session, now: .start)
        #expect(isKnown)
        var large = SessionExpiry(bucketMilliseconds: .max)
        large.add(session, timeoutMilliseconds: 10, now: at(0))
        #expect(large.expire(now: at(1_000_000)).isEmpty)
    }

    @Test(
        "Session expiry matches a simple model under random adds, removals, touches and sweeps",
        arguments: 0..<4 as Range<UInt64>)
    func model(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var expiry = SessionExpiry(bucketMilliseconds: 50)
        var ends: [SessionID: (timeout: Int64, end: Int64)] = [:]
        var now: Int64 = 0
        func end(_ timeout: Int64) -> Int64 { ((now + timeout) / 50 + 1) * 50 }
        for _ in 0..<2000 {
            now += Int64.random(in: 0..<40, using: &random)
            let session = SessionID(rawValue: Int64.random(in: 0..<30, using: &random))
            switch Int.random(in: 0..<10, using: &random) {
            case 0, 1:
                let timeout = Int64.random(in: 0..<900, using: &random)
                expiry.add(session, timeoutMilliseconds: timeout, now: at(now))
                ends[session] = (timeout, end(timeout))
            case 2:
                expiry.remove(session)
                ends[session] = nil
            case 3, 4, 5:
                let isKnown = expiry.touch(session, now: at(now))
                #expect(isKnown == (ends[session] != nil))
                if let entry = ends[session] { ends[session] = (entry.timeout, end(entry.timeout)) }
            default:
                let expected = ends.filter { $0.value.end <= now }.keys.sorted()
                #expect(expiry.expire(now: at(now)) == expected)
                for session in expected { ends[session] = nil }
            }
            if let first = ends.values.map(\.end).min() {
                #expect(expiry.nextDeadline.map { $0 <= at(first) } == true)
            }
        }
    }

    @Test("Revalidating a session keeps the time that a learner's report has covered in advance")
    func coveredTime() {
        var expiry = SessionExpiry(bucketMilliseconds: 1)
        expiry.add(session, timeoutMilliseconds: 4_000, now: at(0))
        expiry.touch(session, now: at(2_000))
        expiry.add(session, timeoutMilliseconds: 4_000, now: at(100))
        #expect(expiry.end(of: session) == at(6_001))
    }
}
