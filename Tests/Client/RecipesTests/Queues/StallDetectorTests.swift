import ConclaveCore
import Testing

@testable import Recipes

@Suite("The decision whether a queue's line has stalled")
struct StallDetectorTests {
    private let none = QueueOffer(count: 0, counters: [0])
    private let work = QueueOffer(count: 1, counters: [1])

    @Test("A client that had to return a paused item searches at once, even if calls have left the line")
    func overdue() {
        var detector = StallDetector()
        #expect(detector.polled(departures: 0, none) == .wait)
        #expect(detector.polled(departures: 1, QueueOffer(count: 1, counters: [], isOverdue: true)) == .search)
    }

    @Test("A poll leads to a search only if it shows work and nobody has left the line")
    func verdicts() {
        var detector = StallDetector()
        #expect(detector.polled(departures: 3, none) == .wait)
        #expect(detector.polled(departures: 3, work) == .search)
        #expect(detector.polled(departures: 4, work) == .readHead)
        #expect(detector.polled(departures: 5, none) == .wait)
    }

    @Test("A line from which calls leave has stalled if its head stays")
    func head() {
        var detector = StallDetector()
        #expect(["a", "b", "b"].map { detector.isStalled(behind: NodeName($0)) } == [false, false, true])
    }

    @Test("A search that has found nothing is repeated only after the queue has changed")
    func fruitless() {
        var detector = StallDetector()
        detector.foundNothing(in: work)
        #expect(detector.polled(departures: 0, work) == .wait)
        #expect(detector.polled(departures: 0, QueueOffer(count: 1, counters: [2])) == .search)
    }
}
