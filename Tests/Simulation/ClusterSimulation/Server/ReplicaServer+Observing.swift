import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The observations that the server reports to the judge.
extension ReplicaServer {
    mutating func changed(_ role: ServingRole, _ world: inout World) {
        tap(role, &world)
        switch role {
        case .none, .readOnly:
            observeApplied(through: replica?.served.through ?? .zero, &world)
            if shownThrough != nil { world.observe(.stoppedServing) }
            shownThrough = nil
        case .leader, .follower, .observer, .standalone:
            if role == .leader { world.observe(.activated(epoch: replica?.currentEpoch ?? 0)) }
            let from = replica?.served.from ?? .zero
            let isNow = from == replica?.tree.lastProcessed
            world.observe(.serving(through: from, digest: isNow ? digest : nil))
            shownThrough = from
            while let first = unapplied.first, first <= from { _ = unapplied.popFirst() }
        }
    }

    /// Reports the machine's new storage steps, before any other process can learn of their effect.
    mutating func observeSteps(_ world: inout World) {
        while observedSteps < replica?.inPlace({ $0.waitingStepCount }) ?? 0,
            let step = replica?.waitingStep(observedSteps)
        {
            observedSteps += 1
            observe(step, &world)
        }
    }

    private mutating func observe(_ step: StorageStep, _ world: inout World) {
        tap(step, &world)
        switch step {
        case .append(let proposal):
            let transaction = proposal.transaction
            world.note(
                "\(transaction.change) \(transaction.header.timeMilliseconds) \(transaction.digest.map { "\($0.value)" } ?? "-")"
            )
            world.observe(.logged(LogEntry(transaction)))
            unapplied.append(proposal.zxid)
            lastLogged = proposal.zxid
            guard planted == .acknowledgesBeforeSync else { return }
            replica?.synced(DurableReceipt(syncedThrough: proposal.zxid))
            hasClientWork = true
        case .reload(let zxid?):
            world.observe(.truncated(to: zxid))
            unapplied = RingBuffer()
            lastLogged = zxid
        case .replaceHistory:
            let zxid = replica?.tree.lastProcessed ?? .zero
            world.observe(.installed(through: zxid))
            unapplied = RingBuffer()
            lastLogged = zxid
        case .saveAcceptedEpoch, .saveCurrentEpoch:
            if case .saveCurrentEpoch = step { adopted = lastLogged }
            if planted == .syncsInSeries, replica?.phase == .leading { plantedBugState.heldPackets = [] }
        case .reload, .beginHealing, .fillHoles, .leaveHistory, .saveHistory: break
        }
    }

    /// Reports what the disk has made durable.
    mutating func observe(_ report: StorageReport, _ world: inout World) {
        tap(report, &world)
        switch report {
        case .appended(let receipt, _, _, _): world.observe(.durable(through: receipt.through))
        case .acceptedEpochSaved(let epoch): world.observe(.acceptedEpoch(epoch))
        case .currentEpochSaved(let epoch):
            world.observe(.currentEpoch(epoch))
            if world.view.servers[world.process].owed != nil { world.observe(.healed(byLeader: true)) }
        case .reloaded, .notCut:
            lastLogged = performer?.store.lastZxid ?? .zero
            if case .reloaded = report { unapplied = RingBuffer() }
            world.observe(.recovered(through: lastLogged))
        case .snapshot(.installed, _): world.observe(.durable(through: performer?.store.lastZxid ?? .zero))
        case .filledHoles(let found, _): observe(found, byLeader: false, &world)
        case .historyRead, .snapshot, .purged, .beganHealing, .leftHistory, .foundEntries, .historySaved: break
        }
    }

    /// Reports the data that the server has read from its disk.
    mutating func observe(_ found: MemberData, byLeader: Bool = true, _ world: inout World) {
        let known = world.view.servers[world.process]
        if found.soundness.isDamaged || known.isDamaged && found.soundness != .whole { world.observe(.forgot) }
        lastLogged = max(found.recovered.lastZxid, .zero)
        world.observe(.recovered(through: lastLogged))
        world.observe(.acceptedEpoch(found.epochs.accepted))
        world.observe(.currentEpoch(found.epochs.current))
        if known.owed != nil, found.soundness == .whole { world.observe(.healed(byLeader: byLeader)) }
    }

    /// The digest of the tree. This avoids `map`, whose closure would get a copy of the whole machine.
    private var digest: UInt64? {
        guard let digest = replica?.tree.digest else { return nil }
        return UInt64(bitPattern: digest)
    }

    /// Reports every transaction that has been applied and shown to clients since the last call.
    mutating func observeApplied(_ world: inout World) {
        guard shownThrough != nil, let last = replica?.inPlace({ $0.lastApplied }) else { return }
        if last != shownThrough { world.tap(.delivered(through: last)) }
        observeApplied(through: last, &world)
    }

    private mutating func observeApplied(through last: Zxid, _ world: inout World) {
        guard let shown = shownThrough, last > shown else { return }
        while let first = unapplied.first, first <= last {
            _ = unapplied.popFirst()
            let isNow = first == replica?.inPlace({ $0.lastApplied })
            world.observe(.applied(first, digest: isNow ? digest : nil))
        }
        shownThrough = last
    }

    /// Decodes the learner's outgoing packets, and reports what it claims to have on its disk.
    mutating func observeAcknowledgements(_ bytes: [UInt8], _ world: inout World) {
        acknowledging.append(bytes.span)
        while let packet = try? acknowledging.next() {
            guard packet.kind == .ack else { continue }
            // The acknowledgement of NEWLEADER covers every transaction that came before it.
            world.observe(.acknowledged(through: packet.zxid.counter == 0 ? adopted : packet.zxid))
        }
    }

    func observe(_ event: ServerEvent, _ world: inout World) {
        world.note("\(event.level): \(event.message)")
        if event.level == .error { world.fail("servers report no errors", event.message) }
    }
}

extension ReplicaMachine {
    /// Reads from the machine in place. Use this for values that are read after every event, because reading through an
    /// optional copies the whole machine.
    @inline(never)
    mutating func inPlace<Value>(_ read: (inout ReplicaMachine) -> Value) -> Value { read(&self) }
}

extension LogEntry {
    init(_ transaction: Transaction) {
        let header = transaction.header
        var kind = Kind.request
        var removed: String?
        switch transaction.change {
        case .createSession: kind = .other
        case .deleteContainer(let path): (kind, removed) = (.other, path.text)
        case .closeSession: kind = .closeSession
        // The model of the tree cannot predict a refusal because of the session or the size, so it is not checked.
        case .error(let code) where SessionRefusal.codes.contains(code) || code == SizeRefusal.code: kind = .other
        case .multi(let parts) where parts.contains(.error(code: SizeRefusal.code)): kind = .other
        default: if header.session == .none || header.cxid >= Resizer.xid { kind = .other }
        }
        var fingerprint: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in Proposal(transaction).body { fingerprint = (fingerprint ^ UInt64(byte)) &* 0x100_0000_01B3 }
        self.init(
            zxid: header.zxid, kind: kind, session: header.session, cxid: header.cxid, fingerprint: fingerprint,
            removed: removed)
    }
}

extension SizeRefusal {
    /// The error code for a request that is too long. No other request of the workload gets this code.
    static let code = ZooKeeperError.Code.badArguments.rawValue
}

/// The error codes that concern the session rather than the request.
enum SessionRefusal {
    static let codes: [Int32] = [
        ZooKeeperError.Code.sessionExpired.rawValue, ZooKeeperError.Code.sessionMoved.rawValue,
    ]
}
