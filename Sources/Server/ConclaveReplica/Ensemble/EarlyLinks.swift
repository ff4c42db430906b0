import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Connections to the quorum port that came before this server knew that it leads, with what they sent.
///
/// Others may know it sooner, by an election or by a change of the ensemble.
struct EarlyLinks: Sendable {
    static let linkLimit = 64
    static let byteLimit = 64 << 10

    private var links: [(link: LinkID, bytes: [UInt8])] = []

    mutating func accept(_ link: LinkID, _ actions: inout [ReplicaAction]) {
        if links.count >= Self.linkLimit {
            // Servers say at once who they are: who is silent makes room.
            let leaving = links.remove(at: links.firstIndex { $0.bytes.isEmpty } ?? 0)
            actions.append(.link(.close(leaving.link, "too many connections during the election")))
        }
        links.append((link, []))
    }

    mutating func received(_ bytes: Span<UInt8>, on link: LinkID, _ actions: inout [ReplicaAction]) {
        guard let index = links.firstIndex(where: { $0.link == link }) else { return }
        guard links[index].bytes.count + bytes.count <= Self.byteLimit else {
            links.remove(at: index)
            return actions.append(.link(.close(link, "too much data during the election")))
        }
        for position in bytes.indices { links[index].bytes.append(bytes[position]) }
    }

    mutating func closed(_ link: LinkID) { links.removeAll { $0.link == link } }

    mutating func take() -> [(link: LinkID, bytes: [UInt8])] { exchange(&links, with: []) }

    /// Nobody finds a leader here.
    mutating func close(_ actions: inout [ReplicaAction]) {
        guard !links.isEmpty else { return }
        for (link, _) in take() { actions.append(.link(.close(link, "this server does not lead"))) }
    }
}
