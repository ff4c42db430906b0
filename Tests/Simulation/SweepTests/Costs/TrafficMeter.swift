import ConclaveCore
import ConclaveWire
import Synchronization
import VirtualTime

/// A relay that counts the traffic between clients and a server. Heartbeats and handshakes are left out, because they
/// do not depend on the recipes.
final class TrafficMeter: Sendable {
    struct Traffic {
        var requests = 0
        /// The bytes of replies and notifications.
        var bytes = 0
        var notifications = 0
    }

    /// Splits one direction of a connection into frames.
    private final class Frames: Sendable {
        private let state = Mutex((decoder: FrameDecoder(maximumBytes: 1 << 30), count: 0))

        /// Returns the frames that these bytes complete, each with its xid. The handshake has none.
        func split(_ bytes: [UInt8]) -> [(xid: Int32?, frame: [UInt8])] {
            state.withLock { state in
                state.decoder.append(bytes.span)
                var frames: [(xid: Int32?, frame: [UInt8])] = []
                while let range = try? state.decoder.nextFrame() {
                    let frame = Array(state.decoder.buffer[range])
                    var reader = ByteReader(frame)
                    frames.append((state.count == 0 ? nil : try? reader.readInt32(), frame))
                    state.count += 1
                }
                return frames
            }
        }
    }

    private static let heartbeats = [ReservedXid.ping, ReservedXid.heartbeat, ReservedXid.confirmation]
    private static let replyHeaderBytes = 16

    private let state = Mutex((traffic: Traffic(), connectString: ""))
    private let hidesExtensions: Bool

    /// - Parameter hidesExtensions: whether the server appears to be Apache's, so that clients use the plain protocol.
    init(before server: TestServer, hidesExtensions: Bool) throws {
        self.hidesExtensions = hidesExtensions
        let (port, network) = (Int(server.connectString.split(separator: ":")[1]) ?? 0, testNetwork)
        let listener = try network.listen { [self] client in
            if let server = network.connect(to: port) { join(client, server) } else { client.cut() }
        }
        state.withLock { $0.connectString = listener.connectString }
    }

    var connectString: String { state.withLock { $0.connectString } }

    /// Returns the traffic since the last call.
    func take() -> Traffic { state.withLock { exchange(&$0.traffic, with: Traffic()) } }

    private func join(_ client: any TestLink, _ server: any TestLink) {
        let (requests, replies) = (Frames(), Frames())
        client.receive { [self] bytes in
            guard let bytes else { return server.cut() }
            let count = requests.split(bytes).count { $0.xid.map { !Self.heartbeats.contains($0) } ?? false }
            state.withLock { $0.traffic.requests += count }
            server.send(bytes)
        }
        server.receive { [self] bytes in
            guard let bytes else { return client.cut() }
            var writer = ByteWriter()
            for (xid, frame) in replies.split(bytes) {
                let isHeartbeat = xid.map(Self.heartbeats.contains)
                // A server announces its extensions after the header of these replies; see `PingConfirmation`.
                writer.writeBuffer(
                    isHeartbeat == true && hidesExtensions ? frame.prefix(Self.replyHeaderBytes) : frame[...])
                guard isHeartbeat == false else { continue }
                state.withLock { state in
                    state.traffic.bytes += 4 + frame.count
                    if xid == ReservedXid.notification { state.traffic.notifications += 1 }
                }
            }
            client.send(writer.bytes)
        }
    }
}
