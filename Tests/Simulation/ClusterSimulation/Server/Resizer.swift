import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveWire

/// An operator on a server's machine, who keeps asking that server for the next reconfiguration until it has been made.
struct Resizer: Sendable {
    static let digest = "super:xQJmxLMiHGwaqBvst5y6rkB6HQs="
    /// The judges recognise the operator's requests by this xid.
    static let xid: Int32 = 2_000_000_000
    fileprivate static let (inForcePath, pendingPath) = ("/conf/dynamic", "/conf/dynamic.next")

    fileprivate var connection: ConnectionID?
    fileprivate var nextTry: Int64 = 0

    static func configurations(on disk: SimulatedDisk) -> (
        inForce: EnsembleConfiguration?, pending: EnsembleConfiguration?
    ) {
        func read(_ path: String) -> EnsembleConfiguration? {
            disk.contents(of: path).flatMap { try? EnsembleConfiguration(text: String(decoding: $0, as: UTF8.self)) }
        }
        let (inForce, pending) = (read(inForcePath), read(pendingPath))
        return (inForce, pending?.version ?? 0 > inForce?.version ?? 0 ? pending : nil)
    }

    /// Returns the bytes of a whole session that connects, authenticates, reconfigures and closes.
    fileprivate static func requests(for voters: [Int], replacing version: Int64) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 1_000, session: .none,
                password: [UInt8](repeating: 0, count: 16), readOnly: false))
        writer.writeRequestFrame(xid: -4, .auth(scheme: "digest", credential: Array("super:admin".utf8)))
        let members = voters.map { "server.\($0)=s\($0):2888:3888:participant" }.joined(separator: ",")
        writer.writeRequestFrame(xid: xid, .reconfig(joining: nil, leaving: nil, newMembers: members, version: version))
        writer.writeRequestFrame(xid: xid + 1, .closeSession)
        return writer.bytes
    }
}

extension ReplicaServer {
    mutating func resize(_ world: inout World) {
        let made = world.view.resizings
        guard made < 3, shownThrough != nil, world.time >= resizer.nextTry,
            world.time >= world.options.safetyMilliseconds * [100_000, 350_000, 600_000][made]
        else { return }
        resizer.nextTry = world.time + world.random.between(200...1_200) * 1_000_000
        // Each machine's operator chooses its own three servers to keep.
        var voters = Array(1...(made == 0 ? 3 : 5))
        while made == 2, voters.count > 3 { voters.remove(at: world.random.index(below: voters.count)) }
        let moment = Self.moment(world, planted)
        if let old = resizer.connection { replica?.handle(.closed, on: old, at: moment) }
        resizer.connection = replica?.connectionOpened(peer: "operator:1", peerAddress: "operator", at: moment)
        guard let connection = resizer.connection else { return }
        let bytes = Resizer.requests(for: voters, replacing: world.view.version)
        replica?.received(bytes.span, on: connection, at: moment)
    }

    /// Stores the configuration that is in force. The real driver also writes these files before it does anything else.
    mutating func adopt(_ configuration: EnsembleConfiguration, _ world: inout World) {
        guard !disk.hasCrashed else { return }
        if replica?.isJoining == false { disk.put(Array(configuration.text.utf8), at: Resizer.inForcePath) }
        let voters = configuration.voters.reduce(UInt64(0)) { $0 | 1 << UInt64($1.rawValue - 1) }
        world.observe(.adopted(version: configuration.version, voters: voters))
    }

    mutating func announce(_ configuration: EnsembleConfiguration) {
        if !disk.hasCrashed { disk.put(Array(configuration.text.utf8), at: Resizer.pendingPath) }
    }
}
