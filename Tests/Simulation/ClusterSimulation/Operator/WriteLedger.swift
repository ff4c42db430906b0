import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Runs clients that each create one node, and checks what becomes of those nodes.
final class WriteLedger {
    private struct Write {
        let path: NodePath
        var isAcknowledged = false
        /// Whether the operator has destroyed the last copy of the write.
        var isWrittenOff = false
        /// Whether the write went to a server that ran standalone beside the ensemble.
        let isStray: Bool
    }

    private struct Client {
        let server: OperatedServer
        let life: Int
        let connection: ConnectionID
        let write: Int
        var decoder = FrameDecoder()
        var isWelcomed = false
    }

    private static let mark = Array("/write-".utf8)

    private unowned let ensemble: OperatedEnsemble
    private var writes: [Write] = []
    private var clients: [Client] = []
    /// The time since which two servers with the same list have served diverging trees.
    private var splitSince: Int64?

    init(_ ensemble: OperatedEnsemble) {
        self.ensemble = ensemble
        ensemble.onOutput = { [unowned self] in received($2, on: $1, of: $0) }
    }

    var acknowledged: Int { writes.count(where: \.isAcknowledged) }

    // MARK: Clients

    func write(at server: OperatedServer, isStray: Bool) {
        let path = NodePath("/write-\(1_000 + writes.count)")
        guard server.isServing, writes.count < 9_000,
            let connection = server.replica?.connectionOpened(peer: "c:1", peerAddress: "c", at: ensemble.moment)
        else { return }
        clients.removeAll { $0.life != $0.server.life }
        clients.append(Client(server: server, life: server.life, connection: connection, write: writes.count))
        writes.append(Write(path: path, isStray: isStray))
        let bytes = Self.session(creating: path)
        server.replica?.received(bytes.span, on: connection, at: ensemble.moment)
        ensemble.serve(server)
    }

    /// All that a client sends to open a session, create one node and close the session.
    static func session(creating path: NodePath) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 4_000, session: .none,
                password: [UInt8](repeating: 0, count: 16),
                readOnly: false))
        let create = CreateRequest(
            operation: .create2, path: path, data: [], acl: .open, flags: 0, timeToLiveMilliseconds: 0)
        writer.writeRequestFrame(xid: 1, .create(create))
        writer.writeRequestFrame(xid: 2, .closeSession)
        return writer.bytes
    }

    private func received(_ bytes: [UInt8], on connection: ConnectionID, of server: OperatedServer) {
        guard
            let index = clients.firstIndex(where: {
                $0.server === server && $0.life == server.life && $0.connection == connection
            })
        else { return }
        clients[index].decoder.append(bytes.span)
        while let range = try? clients[index].decoder.nextFrame() {
            guard exchange(&clients[index].isWelcomed, with: true) else { continue }
            var reader = ByteReader(clients[index].decoder.buffer, in: range)
            let write = clients.remove(at: index).write
            guard let header = try? ReplyHeader(from: &reader), header.error == .ok else { return }
            writes[write].isAcknowledged = true
            return ensemble.note("S\(server.id) acknowledges \(writes[write].path) at \(header.zxid)")
        }
    }

    // MARK: Judges

    /// Writes off the writes of which no copy is left. Call this after the operator has replaced disks.
    ///
    /// A copied disk may contain old logs that a snapshot has superseded. A write that only those logs hold is not part
    /// of the disk's history.
    func writeOff(replaced: [OperatedServer]) {
        var kept: Set<Int> = []
        for server in ensemble.servers {
            let disk = server.disk.afterCrash(.nothing, seed: 0)
            let tree = replaced.contains { $0 === server } ? Self.tree(on: disk) : nil
            for path in disk.paths where !path.hasSuffix(FileName.temporarySuffix) {
                let isInUse = path.hasPrefix(OperatedServer.folder) && !path.contains("/conclave.")
                let found = Self.writes(in: disk.contents(of: path) ?? [])
                guard isInUse, let tree else {
                    kept.formUnion(found)
                    continue
                }
                kept.formUnion(found.filter { tree.find(writes[$0].path) != nil })
            }
        }
        for number in writes.indices where !kept.contains(number) { writes[number].isWrittenOff = true }
    }

    /// Checks that the served trees do not diverge. Servers under one leader must never diverge. Other servers may
    /// diverge only for as long as it takes a leader to notice that it has lost its quorum.
    func compareTrees() {
        let paths = writes.map(\.path)
        let serving = ensemble.servers.filter(\.isServing).map { ($0, $0.shows(paths)) }
        var split: String?
        for (one, ones) in serving {
            for (other, others) in serving where one.id < other.id && one.list == other.list {
                guard let first = paths.indices.first(where: { ones[$0] && !others[$0] }),
                    let second = paths.indices.first(where: { others[$0] && !ones[$0] })
                else { continue }
                let text = "only server \(one.id) has \(paths[first]), and only server \(other.id) has \(paths[second])"
                let leader = ensemble.servers.first { $0.id == one.replica?.leaderID && $0.isServing }
                if one.replica?.leaderID == other.replica?.leaderID, leader != nil,
                    one.replica?.currentEpoch == other.replica?.currentEpoch,
                    one.replica?.clusterID == other.replica?.clusterID
                {
                    return ensemble.fail(Self.oneTree, text)
                }
                split = text
            }
        }
        splitSince = split == nil ? nil : splitSince ?? ensemble.time
        if let split, let splitSince, ensemble.time - splitSince > 4_000 { ensemble.fail(Self.oneTree, split) }
    }

    private static let oneTree = "never are two different trees served under one list"

    /// Makes the final checks. Call this once all servers serve.
    /// - Parameter mayLose: whether the operator has done something after which writes may no longer be served.
    /// - Returns: how many acknowledged writes are no longer served, but are preserved in files.
    func conclude(at server: OperatedServer, mayLose: Bool) -> Int {
        let shown = server.shows(writes.map(\.path))
        let missing = writes.indices.filter { writes[$0].isAcknowledged && !shown[$0] }
        if !mayLose, let lost = missing.first(where: { !writes[$0].isStray }) {
            ensemble.fail("the slip of a minority rolls nothing back", "\(writes[lost].path) is not served")
        }
        var kept: Set<Int> = []
        for server in ensemble.servers where !missing.isEmpty {
            for path in server.disk.paths where isNamed(path, by: server) {
                kept.formUnion(Self.writes(in: server.disk.contents(of: path) ?? []))
            }
        }
        if let lost = missing.first(where: { !kept.contains($0) && !writes[$0].isWrittenOff }) {
            ensemble.fail(
                "an acknowledged write is served, or lies in files that a message names",
                "\(writes[lost].path) does neither")
        }
        return missing.count(where: kept.contains)
    }

    /// Whether a log message names the folder of this file. Disks move between machines, so any server's message
    /// counts.
    private func isNamed(_ path: String, by server: OperatedServer) -> Bool {
        let parts = path.split(separator: "/")
        guard parts.count > 2, parts[1] != FileName.versionDirectory || parts.count > 3 else { return false }
        let folder = "/" + parts.prefix(parts[1] == FileName.versionDirectory ? 3 : 2).joined(separator: "/")
        return ensemble.servers.contains { $0.said.contains { $0.message.contains(folder) } }
    }

    private static func tree(on disk: SimulatedDisk) -> DataTree? {
        var recovery = Recovery(disk: disk, dataDirectory: "/data", logDirectory: "/data")
        var loader = TreeLoader(options: TreeOptions())
        return (try? recovery.open(into: &loader)) == nil ? nil : loader.tree
    }

    private static func writes(in bytes: [UInt8]) -> [Int] {
        bytes.indices.dropLast(mark.count + 3).compactMap { start in
            guard bytes[start] == mark[0], bytes[start...].starts(with: mark) else { return nil }
            return Int(String(decoding: bytes[(start + mark.count)...].prefix(4), as: UTF8.self)).map { $0 - 1_000 }
        }
    }
}
