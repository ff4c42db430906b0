import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveSession

private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

struct RequestPipelineTests {
    @Test("The xid counter wraps around to 1 after 2^31 - 2")
    func wrap() {
        var xids = XidCounter(next: Int32.max - 2)
        #expect((0..<4).map { _ in xids.take() } == [Int32.max - 2, Int32.max - 1, 1, 2])
    }

    @Test("Queued requests are sent in order without the cancelled ones, and replies match only in that order")
    func queue() throws {
        var requests = RequestPipeline(SessionOptions())
        let ids = try (0..<3).map { _ in
            try requests.submit(.sync(path: "/"), for: .caller, nil, isLatest: false, isConnected: false, now: .start)
        }
        #expect(requests.cancel(ids[1]) == false)
        #expect(!requests.hasOutput)
        #expect((0..<3).map { _ in requests.sendQueued(now: .start)?.number } == [1, 3, nil])
        #expect([2, 1, 2].map { requests.match(xid: $0)?.waiter } == [nil, ids[0], ids[2]])
    }
}

struct KeepAliveTests {
    @Test("At most eight pings are outstanding, and a reply is matched to the oldest ping")
    func pings() {
        var timers = KeepAlive(timeoutMilliseconds: 9_000)
        for time in Int64(1)...8 { timers.sentPing(now: at(time)) }
        #expect(timers.pingDeadline == .distantFuture)
        #expect(timers.pingAnswered() == at(1))
        #expect(timers.pingDeadline == at(2_008))
    }

    @Test("A session expires after 4/3 of its timeout, but a loss noticed late still leaves 2/3 to reconnect")
    func expiry() {
        var timers = KeepAlive(timeoutMilliseconds: 9_000)
        timers.established(wantsConfirmation: false, now: at(1_000))
        timers.beginSearch(now: at(2_000))
        #expect(timers.expiry == at(13_000))
        timers.beginSearch(now: at(20_000))
        #expect(timers.expiry == at(26_000))
    }
}

struct ServerSelectorTests {
    @Test("Returning to the previous server is one short attempt, followed by a full round without backoff")
    func returning() throws {
        var servers = ServerSelector(try ConnectString("a:1,b:1").hosts, seed: 1)
        let first = servers.nextHost(now: at(0))
        servers.lost(afterMilliseconds: 1_000, mayReturn: true)
        for (isFirst, limit) in [(true, 500), (false, 4_500), (true, 4_500)] as [(Bool, Int64)] {
            #expect(servers.nextDelayMilliseconds() == 0)
            #expect((servers.nextHost(now: at(0)) == first) == isFirst)
            #expect(servers.deadline(timeoutMilliseconds: 9_000, hasSession: true, now: at(0)) == at(limit))
            servers.attemptFailed()
        }
        #expect(servers.nextDelayMilliseconds() > 0)
    }
}

struct SessionJournalTests {
    @Test(
        "The journal reports a lapsed and a restored hold window once each, and only if it is enabled",
        arguments: [true, false])
    func lapse(isEnabled: Bool) {
        var journal = SessionJournal(isEnabled: isEnabled, session: .none)
        journal.holdLapsed()
        let kinds = [false, true, true].map { journal.take(holds: $0).map(\.kind) }
        #expect(kinds == (isEnabled ? [[.holdLapsed], [.holdRestored], []] : [[], [], []]))
    }
}
