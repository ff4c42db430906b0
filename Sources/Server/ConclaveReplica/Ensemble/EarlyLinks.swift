import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Buffers connections to the quorum port, and their input, until this server knows whether it leads.
///
/// Other servers may learn the result of an election or a reconfiguration sooner than the new leader does.
struct EarlyLinks: Sendable {
    static let linkLimit = 64
    static let byteLimit = 64 << 10

    private var links: [(link: LinkID, bytes: [UInt8])] = []

    mutating func accept(_ link: LinkID, _ actions: inout [ReplicaAction]) {
        if links.count >= Self.linkLimit {
            // Real learners identify themselves at once, so prefer to evict a connection that has sent nothing.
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

    /// Closes all buffered connections, because this server will not lead.
    mutating func close(_ actions: inout [ReplicaAction]) {
        guard !links.isEmpty else { return }
        for (link, _) in take() { actions.append(.link(.close(link, "this server does not lead"))) }
    }
}
