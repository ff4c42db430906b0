import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

/// A way to the test's server with a long round trip and a limited rate, for tests on virtual time.
final class SlowLink: Sendable {
    private struct Piece {
        let bytes: [UInt8]?
        let sent: Instant
        let target: any TestLink
    }

    /// Long messages arrive in parts, as they do on a real link.
    private static let pieceBytes = 8_192

    private let listener: TestListener
    private let pumps: [Task<Void, any Error>]

    init(roundTrip: Duration, bitsPerSecond: Int, on runtime: any ClientRuntime) throws {
        let (port, network) = (try #require(Int(LiveServer.servers.split(separator: ":")[1])), testNetwork)
        let (up, down) = (AsyncStream.makeStream(of: Piece.self), AsyncStream.makeStream(of: Piece.self))
        pumps = [up.stream, down.stream].map { pieces in
            startTask {
                var free = runtime.now
                for await piece in pieces {
                    free = max(free, piece.sent).advanced(by: .seconds(8 * (piece.bytes?.count ?? 0)) / bitsPerSecond)
                    try await runtime.sleep(until: free.advanced(by: roundTrip / 2))
                    if let bytes = piece.bytes { piece.target.send(bytes) } else { piece.target.cut() }
                }
            }
        }
        listener = try network.listen { client in
            guard let server = network.connect(to: port) else { return client.cut() }
            for (source, target, queue) in [(client, server, up.continuation), (server, client, down.continuation)] {
                source.receive { bytes in
                    let parts = bytes.map { bytes in
                        stride(from: 0, to: bytes.count, by: Self.pieceBytes).map { start -> [UInt8]? in
                            Array(bytes[start...].prefix(Self.pieceBytes))
                        }
                    }
                    for part in parts ?? [nil] { queue.yield(Piece(bytes: part, sent: runtime.now, target: target)) }
                }
            }
        }
    }

    var connectString: String { listener.connectString }

    func stop() {
        listener.close()
        for pump in pumps { pump.cancel() }
    }
}
