import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing

/// Delivering events to the application's listener.
@Suite("Delivering events to a listener", .live)
struct EventDispatcherTests {
    @Test(
        "The event dispatcher delivers events in order, and drops the oldest when its backlog exceeds the limit",
        arguments: [0, 1])
    func limit(beyond: Int) async {
        let limit = Limits.undeliveredEvents.value
        let heard = Heard<Int>()
        let permits = BlockingQueue<Void>(limit: 1)
        let dispatcher = EventDispatcher<Int>(on: OwnThread()) { event in
            heard.put(event)
            // The listener is busy with the first one while the others come.
            if event == 0 { _ = permits.receive() }
        }
        dispatcher.tell(0)
        await heard.until { !$0.isEmpty }
        for event in 1...(limit + beyond) { dispatcher.tell(event) }
        permits.send(())
        dispatcher.finish()
        dispatcher.tell(-1)
        await dispatcher.waitUntilDelivered()
        #expect(heard.values == [0] + Array((1 + beyond)...(limit + beyond)))
    }
}
