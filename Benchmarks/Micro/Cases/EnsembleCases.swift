import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire

/// Three servers without sockets, on logs in memory, with one session at one of them. No time passes once they serve.
private final class SampleEnsemble {
    private var servers: [SampleServer]
    /// The other end of each connection between them.
    private var ends: [LinkID: (server: Int, link: LinkID, port: PeerPort)] = [:]
    /// The server that has the session.
    private var host = 0

    init(clientAt phase: ReplicaMachine.Phase) throws {
        let members = (1...3).map { number in
            EnsembleMember(
                id: ServerID(rawValue: Int64(number)),
                addresses: [.init(host: "127.0.0.1", quorumPort: 2000 + number, electionPort: 3000 + number)],
                role: .participant)
        }
        let configuration = try EnsembleConfiguration(members: members, version: 0)
        servers = try members.map { member in
            try SampleServer { server, now in
                ReplicaMachine(
                    options: EnsembleOptions(benchmarking: member.id), configuration: configuration, role: .participant,
                    server: server, acceptedEpoch: 0, currentEpoch: 0, history: [], now: now)
            }
        }
        for _ in 0..<1_000 where !servers.allSatisfy(\.isServing) {
            for index in servers.indices { servers[index].tick(afterMilliseconds: 10) }
            try settle()
        }
        guard let host = servers.firstIndex(where: { $0.isServing && $0.replica.phase == phase }) else {
            throw MicroError("no server serves in the phase \(phase)")
        }
        self.host = host
        for bytes in SampleServer.opening { try deliver(bytes) }
    }

    var sentBytes: Int { servers[host].sentBytes }

    func deliver(_ bytes: [UInt8]) throws {
        servers[host].receive(bytes)
        try settle()
    }

    /// Lets the servers take turns until none has anything to do.
    private func settle() throws {
        var moved = true
        while moved {
            moved = false
            for index in servers.indices {
                if try servers[index].endTurn() { moved = true }
                for case .link(let action) in servers[index].output.actions { perform(action, of: index) }
            }
        }
    }

    private func perform(_ action: LinkAction, of server: Int) {
        switch action {
        case .send(let link, let bytes), .sendLater(let link, let bytes), .stream(let link, let bytes):
            guard let end = ends[link] else { return }
            servers[end.server].receive(bytes, on: end.link, end.port)
        case .dial(let port, let id, _):
            let other = Int(id.rawValue) - 1
            let (near, far) = (LinkID(rawValue: UInt64(ends.count + 1)), LinkID(rawValue: UInt64(ends.count + 2)))
            (ends[near], ends[far]) = ((other, far, port), (server, near, port))
            servers[other].handle(.accepted(far, port))
            servers[server].handle(.dialled(port, id, near))
        case .close(let link, _):
            guard let end = ends[link] else { return }
            servers[end.server].handle(.closed(end.link, end.port))
            servers[server].handle(.closed(link, end.port))
        case .setReading: break
        }
    }
}

/// What a write costs three servers together, without their sockets and their disks.
let ensembleCases: [MicroCase] = [
    ensembleCase("ensemble-set-1", "setData at the leader, alone in its turn", Sample.set, at: 1, .leading),
    ensembleCase("ensemble-set-64", "setData at the leader, among 64 of one turn", Sample.set, at: 64, .leading),
    ensembleCase("ensemble-forward-1", "setData at a follower, alone in its turn", Sample.set, at: 1, .learning),
    ensembleCase("ensemble-forward-64", "setData at a follower, among 64 of one turn", Sample.set, at: 64, .learning),
]

private func ensembleCase(
    _ name: String, _ text: String, _ request: ClientRequest, at once: Int, _ phase: ReplicaMachine.Phase
) -> MicroCase {
    MicroCase(name, text, sending: request, at: once) {
        let ensemble = try SampleEnsemble(clientAt: phase)
        return { bytes in
            try ensemble.deliver(bytes)
            return ensemble.sentBytes
        }
    }
}
