import ConclaveClient
import ConclaveCore
import ConclaveWire
import Synchronization
import TestLanes
import Testing
import VirtualTime
import WireFixtures

/// A server whose every answer the test plays itself.
final class FakeServer: Sendable {
    /// The state that the listener's callbacks share with the test.
    private final class Door: Sendable {
        let peers = Mailbox<FakePeer>()
        let probeAnswer = Mutex<String?>(nil)
        let isRefusing = Mutex(false)
        let links = Mutex<[any TestLink]>([])

        func accept(_ link: any TestLink) {
            links.withLock { $0.append(link) }
            guard !isRefusing.withLock({ $0 }) else { return link.cut() }
            let peer = FakePeer(link)
            link.receive { [self] bytes in
                if peer.isUnused {
                    guard bytes != Array("isro".utf8) else { return answerProbe(on: link) }
                    guard bytes != nil else { return }
                    peers.put(peer)
                }
                peer.received(bytes)
            }
        }

        private func answerProbe(on link: any TestLink) {
            guard let answer = probeAnswer.withLock({ $0 }) else { return }
            link.send(Array(answer.utf8))
            link.cut()
        }
    }

    static let session = SessionID(rawValue: 0x5_0000_0000_0001)
    static let password = [UInt8](1...16)

    private let door = Door()
    private let listener: TestListener

    init() throws { listener = try testNetwork.listen { [door] in door.accept($0) } }

    var connectString: String { listener.connectString }

    /// Sets whether new connections are closed as they arrive.
    func refuse(_ isRefusing: Bool) { door.isRefusing.withLock { $0 = isRefusing } }

    /// Sets the answer to connections that ask whether this server is read-only. Until then, they get no answer.
    func answerProbes(_ answer: String) { door.probeAnswer.withLock { $0 = answer } }

    /// Refuses new connections and ends the others.
    func stop() {
        refuse(true)
        listener.close()
        for link in door.links.withLock({ $0 }) { link.cut() }
    }

    /// Waits for the next connection on which a client sends something.
    func connection() async throws -> FakePeer { try await door.peers.next() }

    /// The next connection, with a session.
    func session(
        timeout: Int32 = 30_000, _ session: SessionID = FakeServer.session
    ) async throws -> (peer: FakePeer, request: ConnectRequest) {
        let peer = try await connection()
        let request = try await peer.connectRequest()
        peer.accept(timeout: timeout, session)
        return (peer, request)
    }

    /// A client connected to this server, and the server's side of its connection.
    ///
    /// - Parameter timeout: what the server decides. The client asks for more, so that it is patient while it connects.
    func client(
        timeout: Int32 = 30_000, chroot: String = "", _ configure: (inout ZooKeeperClient.Options) -> Void = { _ in }
    ) async throws -> (ZooKeeperClient, FakePeer) {
        var options = ZooKeeperClient.Options()
        options.sessionTimeout = .seconds(30)
        options.connectTimeout = .seconds(30)
        configure(&options)
        async let client = ZooKeeperClient.connect(to: connectString + chroot, options: options)
        let (peer, _) = try await session(timeout: timeout)
        return (try await client, peer)
    }
}

/// One connection of a ``FakeServer``.
final class FakePeer: Sendable {
    struct Closed: Error {}

    private let link: any TestLink
    /// The client's frames, followed by `nil` when the client has closed the connection.
    private let frames = Mailbox<[UInt8]?>()
    private let input = Mutex((decoder: FrameDecoder(), isUnused: true))

    fileprivate init(_ link: any TestLink) { self.link = link }

    // MARK: From the client

    fileprivate var isUnused: Bool { input.withLock { $0.isUnused } }

    fileprivate func received(_ bytes: [UInt8]?) {
        guard let bytes else { return frames.put(nil) }
        input.withLock { input in
            input.isUnused = false
            input.decoder.append(bytes.span)
            while let frame = try? input.decoder.nextFrame() { frames.put(Array(input.decoder.buffer[frame])) }
        }
    }

    func frame() async throws -> [UInt8] {
        guard let frame = try await frames.next() else { throw Closed() }
        return frame
    }

    func connectRequest() async throws -> ConnectRequest {
        var reader = ByteReader(try await frame())
        return try ConnectRequest(from: &reader)
    }

    /// The next request that the client makes for somebody: no ping, and not the question what its answer means.
    func request() async throws -> (xid: Int32, body: ClientRequest) {
        while true {
            var reader = ByteReader(try await frame())
            let header = try RequestHeader(from: &reader)
            if header.operation == .ping {
                reply(ReservedXid.ping)
                continue
            }
            if header.xid == ReservedXid.confirmation {
                refuse(header.xid, .noNode)
                continue
            }
            return (header.xid, try ClientRequest.decode(header.operation, from: &reader))
        }
    }

    /// Whether the client closes without another request.
    func isClosed() async -> Bool {
        do {
            _ = try await request()
            return false
        } catch {
            return true
        }
    }

    // MARK: To the client

    func accept(timeout: Int32 = 30_000, _ session: SessionID = FakeServer.session, readOnly: Bool = false) {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectResponse(
                timeoutMilliseconds: timeout, session: session, password: FakeServer.password, readOnly: readOnly))
        send(writer.bytes)
    }

    func expire() {
        var writer = ByteWriter()
        writer.writeConnectFrame(.sessionGone(readOnly: false))
        send(writer.bytes)
    }

    func reply(_ xid: Int32, zxid: Int64 = 1, _ body: ReplyBody = .none, to operation: OperationCode = .delete) {
        send(Self.replyFrame(xid, zxid: zxid, body, to: operation))
    }

    static func replyFrame(
        _ xid: Int32, zxid: Int64 = 1, _ body: ReplyBody = .none, to operation: OperationCode = .delete
    ) -> [UInt8] {
        var writer = ByteWriter()
        let start = writer.openReplyFrame(xid: xid, zxid: Zxid(rawValue: zxid))
        body.encode(for: operation, into: &writer)
        writer.closeLength(at: start)
        return writer.bytes
    }

    func refuse(_ xid: Int32, _ code: ZooKeeperError.Code) {
        var writer = ByteWriter()
        writer.writeReplyFrame(xid: xid, zxid: Zxid(rawValue: 1), error: code)
        send(writer.bytes)
    }

    func event(_ kind: WatchEvent.Kind, _ path: String) {
        var writer = ByteWriter()
        writer.writeEventFrame(type: kind.rawValue, path: NodePath(path))
        send(writer.bytes)
    }

    func send(_ bytes: [UInt8]) { link.send(bytes) }

    /// Stops reading after the bytes under way, until ``resumeReading()``.
    func pauseReading() { link.pauseReading() }

    func resumeReading() { link.resumeReading() }

    /// Ends the connection in both directions.
    func cut() { link.cut() }
}

extension Stat {
    static func owned(by session: SessionID = .none, czxid: Int64 = 1) -> Stat {
        Stat(
            czxid: Zxid(rawValue: czxid), mzxid: Zxid(rawValue: czxid), ctime: 0, mtime: 0, version: 0, cversion: 0,
            aversion: 0, ephemeralOwner: session, dataLength: 0, numChildren: 0, pzxid: Zxid(rawValue: czxid))
    }
}
