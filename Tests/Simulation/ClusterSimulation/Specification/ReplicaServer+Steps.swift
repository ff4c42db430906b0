import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree

/// The steps that the server reports to a ``StepChecker``.
extension ReplicaServer {
    /// Installs the checker, unless an earlier server of the run has done so.
    func attachSpecification(_ world: inout World) {
        if world.checkers.isEmpty { world.checkers = [SpecificationChecker(ZabModel(cluster))] }
        let isDamaged = world.view.servers[world.process].isDamaged
        if isDamaged || cluster.servers == 1 || cluster.ensemble(id).reconfigEnabled { world.tap(.leftModel) }
    }

    mutating func tap(_ role: ServingRole, _ world: inout World) {
        switch role {
        case .readOnly: break
        case .none:
            guard !isReadOnly else { break }
            if shownThrough != nil { world.tap(.delivered(through: replica?.served.through ?? .zero)) }
            world.tap(.leftRole)
        case .leader, .follower, .observer, .standalone:
            world.tap(.delivered(through: replica?.served.from ?? .zero))
        }
        isReadOnly = role == .readOnly
    }

    func tap(_ step: StorageStep, _ world: inout World) {
        switch step {
        case .append(let proposal): world.tap(.ordered(.transaction(proposal.zxid, body: proposal.body)))
        case .saveAcceptedEpoch(let epoch): world.tap(.ordered(.acceptedEpoch(epoch)))
        case .saveCurrentEpoch(let epoch, _): world.tap(.ordered(.currentEpoch(epoch)))
        case .reload(let zxid): world.tap(.ordered(.cut(behind: zxid)))
        case .replaceHistory: world.tap(.ordered(.snapshot(through: replica?.tree.lastProcessed ?? .zero)))
        case .beginHealing, .fillHoles, .leaveHistory, .saveHistory: break
        }
    }

    func tap(_ report: StorageReport, _ world: inout World) {
        switch report {
        case .appended(let receipt, _, _, _): world.tap(.stored(.transactions(through: receipt.through)))
        case .acceptedEpochSaved, .currentEpochSaved: world.tap(.stored(.epoch))
        case .reloaded(let tree, _): world.tap(.stored(.cut(last: tree.lastProcessed)))
        case .notCut: world.tap(.stored(.notCut))
        case .snapshot(.installed, _): world.tap(.stored(.snapshot))
        case .historyRead, .snapshot, .purged, .beganHealing, .filledHoles, .leftHistory, .foundEntries, .historySaved:
            break
        }
    }

    func tap(sent bytes: [UInt8], to peer: Peer, isSnapshot: Bool, _ world: inout World) {
        guard peer.port != .election else { return }
        let (connection, dialled) = (peer.link.connection, peer.dialled.map { Int($0.rawValue) - 1 })
        world.tap(isSnapshot ? .streamed(bytes, connection) : .sent(bytes, connection, dialled: dialled))
    }

    func tap(received bytes: Span<UInt8>, on link: Link, _ world: inout World) {
        guard !world.checkers.isEmpty else { return }
        let count = bytes.count
        if connections[link] != nil {
            var copy = [UInt8](repeating: 0, count: count)
            for index in bytes.indices { copy[index] = bytes[index] }
            world.tap(.asked(copy, link.connection))
        } else if let peer = peers[LinkID(rawValue: link.rawValue)], peer.port != .election {
            world.tap(.received(byteCount: count, link.connection))
        }
    }

    func tap(closed peer: Peer, _ world: inout World) {
        if peer.port != .election { world.tap(.closed(peer.link.connection)) }
    }
}

extension ZabModel {
    /// Creates the model of the ensemble as it is meant to be configured, whatever a planted bug tells the servers.
    init(_ cluster: ClusterOptions) {
        let voters = (1...cluster.servers - cluster.observers).map { ServerID(rawValue: Int64($0)) }
        let groups = (cluster.groups.isEmpty ? [voters] : cluster.groups.map(\.members)).map { members in
            members.map { id in
                Quorums.Voter(
                    server: Int(id.rawValue) - 1, weight: cluster.weights.first { $0.server == id }?.weight ?? 1)
            }
        }
        self.init(servers: cluster.servers, quorums: Quorums(groups: groups))
    }
}
