import ConclaveCore
import Foundation
import TestLanes
import Testing

@testable import ConclaveSystem

/// Blocks until a descriptor is ready, as tests without a loop must.
func waitUntil(_ interest: Interest, _ socket: Socket) throws(SystemError) {
    var poller = try SystemPoller()
    defer { poller.close() }
    try poller.add(socket.descriptor, key: 1, interest: interest)
    while poller.eventCount == 0 { try poller.wait(until: .distantFuture) }
}

func connectedPair() throws -> (client: Socket, server: Socket, listener: Socket) {
    let listener = try Socket.listen(on: .loopback(port: 0))
    let address = try #require(listener.localAddress)
    let client = try Socket.stream(.ipv4)
    if try client.connect(to: address) == .inProgress {
        try waitUntil(.writable, client)
        try client.finishConnecting()
    }
    try waitUntil(.readable, listener)
    guard case .accepted(let server, let peer) = listener.accept() else {
        throw SystemError("accept")
    }
    #expect(peer == client.localAddress)
    return (client, server, listener)
}

@Suite(.live) struct SocketTests {
    @Test("A connected socket sends and receives bytes, and reports its local and peer addresses")
    func carries() throws {
        let (client, server, listener) = try connectedPair()
        defer { for socket in [client, server, listener] { socket.close() } }
        #expect(listener.accept() == .wouldBlock)
        #expect(client.peerAddress == listener.localAddress)
        #expect(server.localAddress == listener.localAddress)
        var bytes: [UInt8] = [9]
        #expect(server.receive(atMost: 8, appendingTo: &bytes) == .wouldBlock)
        #expect(bytes == [9])
        #expect(client.send([0, 1, 2, 3], from: 1) == .bytes(3))
        try waitUntil(.readable, server)
        #expect(server.receive(atMost: 8, appendingTo: &bytes) == .bytes(3))
        #expect(bytes == [9, 1, 2, 3])
        try client.setNoDelay()
        try client.setKeepAlive()
    }

    @Test("An IPv6 wildcard listener accepts IPv4 connections")
    func bothFamilies() throws {
        let listener = try Socket.listen(on: .any6(port: 0))
        defer { listener.close() }
        let port = try #require(listener.localAddress).port
        let client = try Socket.stream(.ipv4)
        defer { client.close() }
        _ = try client.connect(to: .loopback(port: port))
        try waitUntil(.readable, listener)
        guard case .accepted(let server, let peer) = listener.accept() else {
            Issue.record("nothing accepted")
            return
        }
        server.close()
        #expect(peer?.family == .ipv4)
        #expect(peer?.isLoopback == true)
        let only = try Socket.listen(on: .any6(port: 0), onlyIPv6: true)
        only.close()
    }

    @Test("Listening on a used port fails with addressInUse, and connecting to an unused port is refused")
    func failures() throws {
        let listener = try Socket.listen(on: .loopback(port: 0))
        let address = try #require(listener.localAddress)
        let error = #expect(throws: SystemError.self) { try Socket.listen(on: address) }
        #expect(error?.errno == .addressInUse)
        listener.close()
        let unused = try ReservedPort()
        unused.lend()
        let client = try Socket.stream(.ipv4)
        defer { withExtendedLifetime(unused) { client.close() } }
        let nobody = SocketAddress.loopback(port: unused.number)
        do throws(SystemError) {
            #expect(try client.connect(to: nobody) == .inProgress)
            try waitUntil(.writable, client)
            try client.finishConnecting()
            Issue.record("connected to nobody")
        } catch {
            #expect(error.errno.rawValue == ECONNREFUSED)
        }
    }

    @Test("A socket distinguishes the end of the stream, a connection reset and a broken pipe")
    func ends() throws {
        let (client, server, listener) = try connectedPair()
        defer { listener.close() }
        var bytes: [UInt8] = []
        client.finishSending()
        try waitUntil(.readable, server)
        #expect(server.receive(atMost: 8, appendingTo: &bytes) == .bytes(0))
        server.reset()
        try waitUntil(.readable, client)
        #expect(client.receive(atMost: 8, appendingTo: &bytes) == .failed(.connectionReset))
        #expect(client.send([1], from: 0) == .failed(.brokenPipe))
        client.close()
    }

    @Test("A send that exceeds the socket buffer is partial, and the next send would block")
    func partial() throws {
        let (left, right) = try Socket.pair()
        defer {
            left.close()
            right.close()
        }
        try left.setOption(SOL_SOCKET, SO_SNDBUF, 4_096, "SO_SNDBUF")
        let many = [UInt8](repeating: 7, count: 1 << 20)
        guard case .bytes(let count) = left.send(many, from: 0) else {
            Issue.record("nothing sent")
            return
        }
        #expect(count > 0 && count < many.count)
        #expect(left.send(many, from: count) == .wouldBlock)
    }

    @Test("A reserved port can be listened on repeatedly, and cannot be reserved a second time")
    func reservedPort() throws {
        let port = try ReservedPort()
        #expect(port.number > 0)
        for _ in 0..<2 {
            let listener = try port.listen()
            #expect(listener.localAddress == .loopback(port: port.number))
            let taken = #expect(throws: SystemError.self) { _ = try ReservedPort(port.number) }
            #expect(taken?.errno == .addressInUse)
            listener.stopListening()
        }
    }

    /// Each kind of listener, with the hosts whose exact address it occupies.
    private static let listeners: [(host: String, onlyIPv6: Bool, occupies: Set<String>)] = [
        ("127.0.0.1", false, ["127.0.0.1"]), ("0.0.0.0", false, ["0.0.0.0"]), ("::1", true, ["::1"]),
        ("::", true, ["::"]), ("::", false, ["::", "0.0.0.0"]),
    ]

    @Test("A second listener is refused exactly if its address overlaps the first", arguments: 0..<5, 0..<5)
    func overlap(firstIndex: Int, secondIndex: Int) throws {
        let (first, second) = (Self.listeners[firstIndex], Self.listeners[secondIndex])
        // Binding both families finds a port that is free in both, and on Linux keeps it from other tests.
        let reservation = try Socket.bound(to: .any6(port: 0))
        let port = try #require(reservation.localAddress).port
        #if os(Linux)
        defer { reservation.close() }
        #else
        reservation.stopListening()
        #endif
        let taken = try #require(SocketAddress(host: first.host, port: port))
        let wanted = try #require(SocketAddress(host: second.host, port: port))
        let checked = [wanted] + Socket.addresses(overlapping: wanted, onlyIPv6: second.onlyIPv6)
        let overlaps = checked.contains { first.occupies.contains($0.host) }
        do throws(SystemError) {
            let listener = try Socket.listen(on: taken, onlyIPv6: first.onlyIPv6)
            defer { listener.close() }
            try Socket.listen(on: wanted, onlyIPv6: second.onlyIPv6).close()
            #expect(!overlaps)
        } catch {
            // Many containers have no ::1.
            #expect(error.errno.isAddressMissing || overlaps && error.errno == .addressInUse)
        }
    }

    @Test("The check for overlapping addresses finds a listener, but not the connections that it leaves behind")
    func overlapCheck() throws {
        let (client, server, listener) = try connectedPair()
        defer { for socket in [client, server] { socket.close() } }
        let wildcard = SocketAddress.any(port: try #require(listener.localAddress).port)
        let error = #expect(throws: SystemError.self) {
            try Socket.requireNoListener(overlapping: wildcard, onlyIPv6: false)
        }
        #expect(error == SystemError("bind \(wildcard)", errno: .addressInUse))
        listener.stopListening()
        try Socket.requireNoListener(overlapping: wildcard, onlyIPv6: false)
    }
}
