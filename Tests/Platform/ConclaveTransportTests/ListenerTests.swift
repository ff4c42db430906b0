import ConclaveCore
import ConclaveSystem
import ConclaveTransport
import Foundation
import Synchronization
import TestLanes
import Testing
import TransportFixtures

@Suite(.live, .serialized) struct ListenerTests {
    private enum Event: Equatable, Sendable {
        case accepted(SocketAddress?)
        case shortage(Errno, closed: Int)
    }

    /// A server that echoes.
    private func makeServer(
        on loop: EventLoop, _ log: Heard<Event>, reservedCount: Int = 0,
        recorder: ConnectionRecorder = ConnectionRecorder(onReceive: { $0.send($1) }),
        acceptOne: @escaping @Sendable (Socket) -> Socket.AcceptResult = { $0.accept() }
    ) async throws -> (listener: Confined<Listener>, address: SocketAddress) {
        let socket = try UnsharedPort.take { try Socket.listen(on: .loopback(port: $0)) }
        let address = try #require(socket.localAddress)
        let listener = try await loop.perform {
            Confined(
                try Listener(
                    loop: loop, socket: socket, reservedCount: reservedCount, acceptOne: acceptOne,
                    onShortage: { log.put(.shortage($0, closed: $1)) },
                    onAccept: { socket, peer in
                        log.put(.accepted(peer))
                        _ = try? Connection(loop: loop, socket: socket, peerAddress: peer, delegate: recorder)
                    }))
        }
        return (listener, address)
    }

    @Test("A listener accepts connections with their peer address, and they stay open after the listener closes")
    func accepts() async throws {
        try await withLoop { loop in
            let log = Heard<Event>()
            let (listener, address) = try await makeServer(on: loop, log)
            #expect(await loop.perform { listener.value.address } == address)
            let peer = try Peer(connectingTo: address)
            try peer.send([1, 2])
            #expect(try peer.receive(2) == [1, 2])
            #expect(log.values == [.accepted(peer.socket.localAddress)])
            await loop.perform {
                listener.value.close()
                listener.value.close()
                #expect(listener.value.address == nil)
                // The connection stays.
                #expect(loop.load.watches == 1)
            }
            try peer.send([3])
            #expect(try peer.receive(1) == [3])
            peer.socket.close()
        }
    }

    @Test("A connector reports success, refusal or timeout, and does not call back after it is cancelled")
    func connectors() async throws {
        try await withLoop { loop in
            let log = Heard<Event>()
            let (listener, address) = try await makeServer(on: loop, log)
            let connect = { (address: SocketAddress, timeout: Int64) async throws -> Result<Socket, SystemError> in
                try await awaitCallback { finish in
                    loop.submit {
                        Connector.connect(on: loop, to: address, timeoutMilliseconds: timeout) {
                            finish($0)
                        }
                    }
                }
            }
            let peer = try Peer(try await connect(address, 60_000).get())
            try peer.send([5])
            #expect(try peer.receive(1) == [5])
            peer.socket.close()
            await loop.perform {
                Connector.connect(on: loop, to: address, timeoutMilliseconds: 1_000) { _ in Issue.record("called") }
                    .cancel()
                listener.value.close()
            }
            let unused = try ReservedPort()
            unused.lend()
            defer { withExtendedLifetime(unused) {} }
            guard case .failure(let refused) = try await connect(.loopback(port: unused.number), 60_000) else {
                Issue.record("connected to nobody")
                return
            }
            #expect(refused.errno.rawValue == ECONNREFUSED)
            #if os(Linux)
            // A listener that accepts nothing and whose queue is full leaves attempts hanging.
            // Darwin replaces a backlog of 0 with its maximum, so its queue would not fill.
            let full = try Socket.listen(on: .loopback(port: 0), backlog: 0)
            let fullAddress = try #require(full.localAddress)
            var waiting: [Socket] = []
            var last = Result<Socket, SystemError>.failure(SystemError("none"))
            for _ in 0..<4 {
                last = try await connect(fullAddress, 20)
                if case .success(let socket) = last { waiting.append(socket) } else { break }
            }
            guard case .failure(let late) = last else {
                Issue.record("the queue never filled")
                return
            }
            #expect(late.errno == .timedOut)
            for socket in waiting + [full] { socket.close() }
            #endif
            #expect(await loop.perform { loop.load.timers } == 0)
        }
    }

    @Test("When descriptors run out, the listener closes new connections, serves existing ones, and later recovers")
    func shortage() async throws {
        try await withLoop { loop in
            let log = Heard<Event>()
            let isShort = Atomic(false)
            let failures = Atomic(0)
            // While short, every first call fails; the second, made with the reserve's number, works.
            let (_, address) = try await makeServer(on: loop, log) { socket in
                if isShort.load(ordering: .relaxed), failures.add(1, ordering: .relaxed).newValue % 2 == 1 {
                    return .failed(.tooManyOpenFiles)
                }
                return socket.accept()
            }
            let served = try Peer(connectingTo: address)
            try served.send([1])
            #expect(try served.receive(1) == [1])
            isShort.store(true, ordering: .relaxed)
            let dropped = try Peer(connectingTo: address)
            #expect(try dropped.receive(1).isEmpty)
            await log.until { $0.contains(.shortage(.tooManyOpenFiles, closed: 1)) }
            #expect(log.values.count { $0 == .shortage(.tooManyOpenFiles, closed: 1) } == 1)
            try served.send([2])
            #expect(try served.receive(1) == [2])
            isShort.store(false, ordering: .relaxed)
            let late = try Peer(connectingTo: address)
            try late.send([3])
            #expect(try late.receive(1) == [3])
            for peer in [served, dropped, late] { peer.socket.close() }
        }
    }

    @Test("The listener closes a new connection at once if it would use one of the reserved descriptors")
    func reserved() async throws {
        try await withLoop { loop in
            let log = Heard<Event>()
            // With all of them reserved there is none for anybody.
            let (_, address) = try await makeServer(on: loop, log, reservedCount: .max)
            for _ in 0..<2 {
                let refused = try Peer(connectingTo: address)
                #expect(try refused.receive(1).isEmpty)
                refused.socket.close()
            }
            // Both at once, if the second came before the first was told.
            await log.until {
                $0.allSatisfy { if case .shortage(.tooManyOpenFiles, _) = $0 { true } else { false } }
                    && $0.reduce(0) { if case .shortage(_, let closed) = $1 { $0 + closed } else { $0 } } == 2
            }
            // A listener that rests has a timer.
            #expect(await loop.perform { loop.load.timers } == 0)
        }
    }

    @Test("A connection that is aborted before it is accepted does not pause the listener")
    func aborted() async throws {
        try await withLoop { loop in
            let log = Heard<Event>()
            let calls = Atomic(0)
            let (_, address) = try await makeServer(on: loop, log) { socket in
                calls.add(1, ordering: .relaxed).newValue == 1 ? .aborted : socket.accept()
            }
            let peer = try Peer(connectingTo: address)
            try peer.send([1])
            #expect(try peer.receive(1) == [1])
            #expect(log.values.count == 1)
            peer.socket.close()
        }
    }

    @Test("Two thousand connections opened and dropped leave no descriptor behind")
    func noLeak() async throws {
        try await withLoop { loop in
            let log = Heard<Event>()
            let recorder = ConnectionRecorder(onReceive: { $0.send($1) })
            let (_, address) = try await makeServer(on: loop, log, recorder: recorder)
            let served = { (peer: Peer) throws in
                try peer.send([1])
                #expect(try peer.receive(1) == [1])
            }
            for round in 0..<20 {
                let peers = try (0..<100).map { _ in try Peer(connectingTo: address) }
                if round % 2 == 0 { for peer in peers { try served(peer) } }
                for (index, peer) in peers.enumerated() { index % 3 == 0 ? peer.socket.reset() : peer.socket.close() }
            }
            // A system may drop a connection that was reset before it was accepted, so the closes cannot be counted.
            // Connections are accepted in order, and this one comes last.
            let last = try Peer(connectingTo: address)
            try served(last)
            last.socket.close()
            try await until { await loop.perform { loop.load.watches } == 1 }
            // Of all descriptors of the process only the listener still has this port. Other tests use others.
            let limit = Int32(clamping: try #require(ProcessStatistics.current().maximumDescriptors))
            let open = (0..<min(limit, 10_000)).filter {
                Socket(FileDescriptor(rawValue: $0)).localAddress?.port == address.port
            }
            #expect(open.count == 1)
            #expect(await loop.perform { loop.load.timers } == 0)
        }
    }
}
