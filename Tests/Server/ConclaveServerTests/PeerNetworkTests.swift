import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import TestLanes
import Testing

@testable import ConclaveServer

/// The transport between servers, without the consensus protocol on top of it.
@Suite("Connections between servers", .live)
struct PeerNetworkTests {
    @Test("Each part of a snapshot is reported as drained, however small it is")
    func smallParts() async throws {
        let port = try UnsharedPort.take { try ReservedPort($0) }
        let (loop, heard) = (try EventLoop(name: "peers"), LinkEvents())
        let network = try await loop.perform { () throws(SystemError) in
            let network = PeerNetwork(loop: loop, connectTimeoutMilliseconds: 1_000, delegate: heard)
            try network.listen(try port.listen(), for: .quorum)
            return LoopConfined(network, on: loop)
        }
        let learner = try PeerSocket(port: port.number)
        let link = try await heard.accepted.next()
        for part in [[1], [], [2, 3]] as [[UInt8]] {
            await loop.perform { network.withValue { $0.perform(.stream(link, part)) } }
            #expect(try await heard.drained.next() == link)
        }
        #expect(try learner.bytes(3) == [1, 2, 3])
        await loop.perform { network.withValue { $0.close() } }
        learner.close()
        loop.shutdown()
    }

    @Test("A peer that does not read is disconnected once more than 64 MiB wait for it, and other peers are not")
    func outputLimit() async throws {
        let limit = 64 << 20
        let port = try UnsharedPort.take { try ReservedPort($0) }
        let loop = try EventLoop(name: "peers")
        let heard = LinkEvents()
        let network = try await loop.perform { () throws(SystemError) in
            let network = PeerNetwork(loop: loop, connectTimeoutMilliseconds: 1_000, delegate: heard)
            try network.listen(try port.listen(), for: .quorum)
            return LoopConfined(network, on: loop)
        }
        let lazy = try PeerSocket(port: port.number)
        let first = try await heard.accepted.next()
        let lively = try PeerSocket(port: port.number)
        let second = try await heard.accepted.next()

        /// Fills what the system keeps, and then what the network keeps, up to a size.
        func fill(to size: Int) async {
            var waiting = -1
            while waiting != size {
                waiting = await loop.perform {
                    network.withValue { network in
                        let missing = size - network.pendingBytes(on: first)
                        if missing > 0 { network.perform(.send(first, [UInt8](repeating: 7, count: missing))) }
                        return network.pendingBytes(on: first)
                    }
                }
                // The end of the turn sends; when nothing of it left, the system is full.
                if waiting == size { waiting = await loop.perform { network.withValue { $0.pendingBytes(on: first) } } }
            }
        }
        await fill(to: limit)
        #expect(heard.closed.values == [])
        await loop.perform {
            network.withValue { network in
                network.perform(.send(first, [8]))
                #expect(network.pendingBytes(on: first) == 0)
            }
        }
        await heard.closed.until { $0.contains(first) }
        await loop.perform { network.withValue { $0.perform(.send(second, [1, 2, 3])) } }
        #expect(try lively.bytes(3) == [1, 2, 3])
        #expect(heard.closed.values == [first])
        await loop.perform { network.withValue { $0.close() } }
        lazy.close()
        lively.close()
        loop.shutdown()
        await loop.ended()
    }
}

/// Records which connections came and went.
private final class LinkEvents: PeerNetworkDelegate, Sendable {
    let accepted = Mailbox<LinkID>()
    let drained = Mailbox<LinkID>()
    let closed = Heard<LinkID>()

    func peerRefused(_ refusal: AccessRefusal) {}
    func peerAdmitted(_ identities: [Identity], at port: AccessPort) {}
    func peerEvent(_ event: ReplicaEvent) {
        switch event {
        case .accepted(let link, _): accepted.put(link)
        case .drained(let link, _): drained.put(link)
        case .closed(let link, _): closed.put(link)
        default: break
        }
    }
    func peerReceived(_ bytes: Span<UInt8>, on link: LinkID, _ port: PeerPort) {}
    func peerLogged(_ level: EventLevel, _ message: String) {}
}
