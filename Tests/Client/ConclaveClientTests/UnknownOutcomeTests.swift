import ConclaveClient
import ConclaveCore
import ConclaveWire
import TestLanes
import Testing
import VirtualTime

@Suite("Unknown outcomes", .virtual)
struct UnknownOutcomeTests {
    enum Mishap: CaseIterable {
        case endOfSession, close, unreadableReply, replyFailsAtServer
    }

    @Test(
        "A write without a readable reply has an unknown outcome, but a read that fails the same way does not",
        arguments: Mishap.allCases, [true, false])
    func inFlight(mishap: Mishap, isWrite: Bool) async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client { $0.instruments = .silent }
        async let call = LostConnectionTests.error {
            if isWrite { try await client.setData(at: "/a", to: [1]) } else { _ = try await client.data(at: "/a") }
        }
        let (xid, _) = try await peer.request()
        let code: ZooKeeperError.Code
        switch mishap {
        case .endOfSession:
            // The server refuses the credential, which ends the session while the request is in flight.
            async let refused = LostConnectionTests.error {
                try await client.authenticate(.digest(user: "u", password: "p"))
            }
            while try await peer.request().xid != ReservedXid.auth {}
            peer.refuse(ReservedXid.auth, .authenticationFailed)
            code = try #require(await refused).code
        case .close:
            async let closing: Void = client.close()
            while try await peer.request().body != .closeSession {}
            server.refuse(true)
            peer.cut()
            await closing
            code = .closed
        case .unreadableReply:
            peer.reply(xid)
            code = .marshallingError
        case .replyFailsAtServer:
            peer.refuse(xid, .marshallingError)
            code = .marshallingError
        }
        let error = try #require(await call)
        #expect(error.code == code)
        #expect(error.isOutcomeUnknown == isWrite)
    }

    @Test("A write that was refused, or never sent, has a known outcome")
    func known() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client { $0.instruments = .silent }
        async let call = LostConnectionTests.error { try await client.delete("/a") }
        peer.refuse(try await peer.request().xid, .sessionExpired)
        let refused = try #require(await call)
        let unsent = try #require(await LostConnectionTests.error { try await client.delete("/a") })
        for error in [refused, unsent] { #expect(error.code == .sessionExpired && !error.isOutcomeUnknown) }
    }

    @Test("A protected create whose session expires while it looks for its node has an unknown outcome")
    func protectedCreate() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client { $0.instruments = .silent }
        async let call = LostConnectionTests.error { _ = try await client.createProtected("/a") }
        _ = try await peer.request()
        peer.cut()
        let next = try await server.connection()
        _ = try await next.connectRequest()
        next.expire()
        let error = try #require(await call)
        #expect(error.code == .sessionExpired && error.isOutcomeUnknown)
        #expect(ZooKeeperError(.holdLost, underlying: error).isOutcomeUnknown)
    }
}
