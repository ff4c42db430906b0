import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

/// Apache's servers negotiate the timeout anew when a client comes back.
struct ChangedTimeoutTests {
    @Test(
        "The hold window, pings and reconnections use the shortest session timeout that any server has granted",
        arguments: [[3_000, 9_000], [9_000, 3_000], [9_000, 3_000, 9_000]] as [[Int32]])
    func shortest(_ timeouts: [Int32]) throws {
        var talk = try Conversation()
        talk.start()
        #expect(talk.openConnection()?.timeoutMilliseconds == 9_000)
        talk.accept(timeout: timeouts[0])
        for timeout in timeouts.dropFirst() {
            talk.reconnect()
            talk.accept(timeout: timeout)
        }
        #expect(talk.machine.timeoutMilliseconds == 3_000)
        #expect(talk.machine.validUntil == talk.now.advanced(byMilliseconds: 2_850))
        _ = talk.requests()
        talk.pass(1_000)
        #expect(talk.requests().map(\.request) == [.ping])
        #expect(talk.reconnect()?.timeoutMilliseconds == 3_000)
    }

    @Test("A read-only server that grants a longer timeout does not extend the hold window")
    func readOnly() throws {
        var talk = try Conversation { $0.allowsReadOnly = true }
        talk.establish()
        let end = talk.machine.validUntil
        talk.reconnect()
        talk.accept(timeout: 30_000, readOnly: true)
        #expect(talk.machine.validUntil == end)
    }

    @Test("The timeout of a read-only session does not limit the session that follows it")
    func afterReadOnly() throws {
        var talk = try Conversation { $0.allowsReadOnly = true }
        talk.start()
        talk.openConnection()
        talk.accept(timeout: 3_000, readOnly: true)
        #expect(talk.reconnect()?.timeoutMilliseconds == 9_000)
        talk.accept(timeout: 9_000)
        #expect(talk.machine.timeoutMilliseconds == 9_000)
    }
}
