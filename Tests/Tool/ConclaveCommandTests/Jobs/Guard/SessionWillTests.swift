import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import Testing

@Suite("Closing the session of a tool that has died")
struct SessionWillTests {
    private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

    private func will(
        servers: String = "zk:1/shop", _ options: ZooKeeperClient.Options = .init(), notBefore: Instant = .start
    ) -> SessionWill {
        SessionWill(
            access: SessionAccess(servers: servers, options: options),
            ticket: SessionTicket(session: SessionID(rawValue: -7), password: [UInt8](1...16)), notBefore: notBefore)
    }

    private func machine(_ orders: [JobMessage]) -> WillMachine {
        var machine = WillMachine()
        for order in orders { machine.told(order) }
        return machine
    }

    private func verdict(_ machine: inout WillMachine, _ now: Int64) -> String {
        switch machine.verdict(now: at(now)) {
        case .wait(let moment): moment == .distantFuture ? "wait" : "wait until \(moment.milliseconds)"
        case .leave: "leave"
        case .close: "close"
        }
    }

    @Test("The guard closes the session only after the tool has died and all children have exited, in either order")
    func proofs() {
        var first = machine(will().orders)
        first.childrenGone()
        #expect(verdict(&first, 1_000_000) == "wait")
        first.toolDied(now: at(1_000_000))
        #expect(verdict(&first, 1_000_000) == "close")
        var second = machine(will().orders)
        second.toolDied(now: at(0))
        #expect(verdict(&second, 10) == "wait until 1010")
        second.childrenGone()
        #expect(verdict(&second, 11) == "close")
    }

    @Test("The guard leaves the session to expire if a child is still running a second after the tool's death")
    func daemon() {
        var machine = machine(will().orders)
        machine.toolDied(now: at(0))
        #expect(verdict(&machine, 0) == "wait until 1000")
        #expect(verdict(&machine, 999) == "wait until 1000")
        #expect(verdict(&machine, 1_000) == "leave")
    }

    @Test("The guard closes no session after a dismissal or socket failure, with incomplete credentials, or too early")
    func leaves() {
        var failed = machine(will().orders)
        failed.channelFailed()
        let others = [
            will().orders + [.dismissed], [], Array(will().orders.dropLast()), will(notBefore: at(6)).orders,
        ]
        for var machine in [failed] + others.map(machine) {
            machine.toolDied(now: at(5))
            machine.childrenGone()
            #expect(verdict(&machine, 7) == "leave")
        }
    }

    @Test("The guard receives the session's id and password, the servers, the credentials and the TLS settings")
    func travels() {
        let tls = ZooKeeperClient.TLS(trustFile: "ca", keyFile: "key", password: "", verifiesHostName: false)
        let credentials = [Credential.sasl(user: "a", password: "b"), .digest(user: "c", password: "d")]
        let sent = will(.init(tls: tls, sessionTimeout: .seconds(7), credentials: credentials))
        var machine = machine(sent.orders)
        machine.toolDied(now: at(0))
        machine.childrenGone()
        guard case .close(let got) = machine.verdict(now: at(0)) else {
            Issue.record("the session is not closed")
            return
        }
        let options = got.access.options
        #expect(got.ticket == sent.ticket && got.access.servers == "zk:1/shop")
        #expect(options.credentials == credentials && options.sessionTimeout == .seconds(7))
        #expect(options.tls?.trustFile == "ca" && options.tls?.certificateFile == nil && options.tls?.keyFile == "key")
        #expect(options.tls?.password == "" && options.tls?.trustPassword == nil)
        #expect(options.tls?.verifiesHostName == false && options.tls?.allowsTLS12 == true)
    }

    @Test("The session details are sent to the guard up to their size limit, and not at all if one byte larger")
    func limit() {
        // All but the servers takes 53 bytes.
        let servers = String(repeating: "a", count: SessionWill.limitBytes - 53)
        #expect(will(servers: servers).orders.count == SessionWill.limitBytes / 4)
        #expect(will(servers: servers + "a").orders == [])
    }
}
