import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Validates write requests against the tree and the changes in flight, and encodes them as transactions.
///
/// Paths and values are copied straight from the request's bytes into the transaction. Every replica can apply the
/// result without further checks. The order of the checks determines the error code when several errors apply
/// (ClientProtocol.md, section 7).
struct Preparer: Sendable {
    /// The facts that the reply needs and the transaction does not contain; see ``PendingWrite``.
    struct Outcome {
        var oversize: SizeRefusal?
        var createsWithStat: [Int]?
    }

    private typealias Node = PendingChanges.Node

    /// An upper bound on the bytes of a change besides its path, data and ACL: types, lengths, versions and a sequence
    /// number.
    private static let partOverheadBytes = 48
    private static let configurationPath: NodePath = "/zookeeper/config"
    private static let builtIn: [NodePath] = [.root, "/zookeeper", "/zookeeper/quota", configurationPath]

    /// The wall-clock time with which new transactions are stamped.
    var wall: WallTime
    private let options: ServerOptions
    private let schemes: [Scheme]
    private var pending: PendingChanges
    private var encoder = ProposalEncoder()
    /// The buffer for the paths of sequential nodes, which is reused to avoid allocations.
    private var sequentialPath = ByteWriter()
    private var closingSessions: Set<SessionID> = []
    /// The ensemble's state for validating reconfigurations. Only a leader has it.
    private var ensemble: EnsembleView?
    /// The header of the current or latest transaction. `byteCount` is that transaction's estimated size so far.
    private var header: TransactionHeader
    private var byteCount = 0

    init(on tree: DataTree, _ options: ServerOptions, wall: WallTime) {
        self.options = options
        self.wall = wall
        schemes = options.schemes
        pending = PendingChanges(on: tree)
        header = TransactionHeader(session: .none, cxid: 0, zxid: tree.lastProcessed, timeMilliseconds: 0)
    }

    /// The zxid given out last.
    var lastZxid: Zxid { header.zxid }
    var hasUnsealed: Bool { !encoder.isEmpty }
    var isFull: Bool { encoder.isFull }

    func isClosing(_ session: SessionID) -> Bool { !closingSessions.isEmpty && closingSessions.contains(session) }

    /// Hands over the transactions that were made since the last call.
    mutating func seal(into proposals: inout RingBuffer<Proposal>) { encoder.seal(into: &proposals) }

    mutating func applied(_ proposal: Proposal) {
        pending.applied(through: proposal.zxid)
        if proposal.operation == .closeSession { closingSessions.remove(proposal.header.session) }
    }

    mutating func setEnsemble(_ view: EnsembleView) {
        let made = exchange(&ensemble, with: view)?.lastSeen
        // Keep a newer configuration that was prepared here, because its transaction may not have been proposed yet.
        if let made, made.version > view.lastSeen.version { ensemble?.lastSeen = made }
    }

    // MARK: Whole transactions

    /// Turns a client's write into a transaction. A refused or malformed write becomes an error transaction.
    mutating func prepare(
        _ operation: OperationCode, _ body: ByteReader, session: SessionID, cxid: Int32, _ identities: [Identity],
        _ tree: DataTree
    ) -> Outcome {
        begin(session, cxid: cxid)
        var outcome = Outcome()
        do throws(Refusal) {
            switch operation {
            case .multi: outcome.createsWithStat = try prepareMulti(body, identities, tree)
            case .closeSession: close(session, tree)
            case .reconfig: try reconfigure(body, identities, tree)
            // Only servers may issue deleteContainer. Apache ZooKeeper gives clients this error regardless of the body.
            case .deleteContainer: throw Refusal(.badArguments)
            default:
                var rest = body
                guard let write = try? WriteRequest(operation, from: &rest) else { throw Refusal(.marshallingError) }
                guard !isClosing(session) else { throw Refusal(.sessionExpired) }
                encoder.begin(header, parts: nil)
                try add(write, body.bytes.span, identities, tree)
                encoder.end(digest: digest)
            }
        } catch {
            encoder.append(Transaction(header: header, change: .error(code: error.code.rawValue)))
        }
        let limit = options.sizes.transactionBytes
        if byteCount > limit { outcome.oversize = SizeRefusal(bytes: byteCount, limit: limit) }
        return outcome
    }

    mutating func refuse(_ code: ZooKeeperError.Code, session: SessionID, cxid: Int32) {
        begin(session, cxid: cxid)
        encoder.append(Transaction(header: header, change: .error(code: code.rawValue)))
    }

    mutating func createSession(_ session: SessionID, timeoutMilliseconds: Int32) {
        begin(session, cxid: 0)
        finish(.createSession(timeoutMilliseconds: timeoutMilliseconds))
    }

    /// Prepares the close of a session and the deletion of its ephemeral nodes. Its later requests are refused.
    private mutating func close(_ session: SessionID, _ tree: DataTree) {
        let paths = pending.ephemerals(of: session, in: tree)
        for path in paths { remove(path, tree) }
        closingSessions.insert(session)
        let listed = paths.reduce(byteCount + TransactionCodec.digestBytes) { $0 + 4 + $1.utf8.count }
        guard listed > options.sizes.transactionBytes else { return finish(.closeSession(paths: paths)) }
        // The list of ephemeral paths is too long, so omit it; every server knows which nodes a session owns. The
        // digest must then be omitted too, because an Apache server would parse it as the list.
        encoder.append(Transaction(header: header, change: .closeSession(paths: nil)))
    }

    /// Removes a container or TTL node that `scan` has found, unless a transaction in flight has used or replaced it.
    /// - Returns: `false` if it is not to be removed after all; there is no transaction then.
    mutating func deleteContainer(_ path: NodePath, foundBy scan: ExpiredNodeScan, _ tree: DataTree) -> Bool {
        guard let (_, node) = try? find(path.utf8.span, tree), node.childCount == 0 else { return false }
        let owner = NodeOwner(stored: node.stat.owner, extendedTypes: options.extendedTypes)
        guard scan.isExpired(node.stat, owner, now: wall) else { return false }
        begin(.none, cxid: 0)
        remove(path, tree)
        finish(.deleteContainer(path: path))
        return true
    }

    /// Prepares a multi atomically. Each operation sees the effects of earlier ones, and the first failure rolls them
    /// all back.
    private mutating func prepareMulti(_ body: ByteReader, _ identities: [Identity], _ tree: DataTree) throws(Refusal)
        -> [Int]?
    {
        guard let outline = WriteOutline(.multi, body) else { throw Refusal(.marshallingError) }
        guard outline.parts <= options.multiLimit else { throw Refusal(.badArguments) }
        guard !isClosing(header.session) else { throw Refusal(.sessionExpired) }
        encoder.begin(header, parts: outline.parts)
        pending.beginMulti()
        var (done, failure) = (0, Refusal?.none)
        // Decoding cannot fail, because `WriteOutline` has already parsed the same bytes.
        try? WriteRequest.forEach(in: .multi, body) { part in
            guard failure == nil else { return }
            do throws(Refusal) {
                try add(part, body.bytes.span, identities, tree)
                done += 1
            } catch {
                failure = error
            }
        }
        guard let failure else {
            pending.keepMulti()
            encoder.end(digest: digest)
            return outline.createsWithStat
        }
        pending.rollBackMulti()
        encoder.discard()
        let codes: [ZooKeeperError.Code] = (0..<outline.parts).map {
            $0 < done ? .ok : $0 == done ? failure.code : .runtimeInconsistency
        }
        encoder.append(Transaction(header: header, change: .multi(codes.map { .error(code: $0.rawValue) })))
        return nil
    }

    private mutating func reconfigure(_ body: ByteReader, _ identities: [Identity], _ tree: DataTree) throws(Refusal) {
        var body = body
        guard
            case .reconfig(let joining, let leaving, let members, let version)? = try? ClientRequest.decode(
                .reconfig, from: &body)
        else { throw Refusal(.marshallingError) }
        guard !isClosing(header.session) else { throw Refusal(.sessionExpired) }
        guard options.reconfigEnabled else { throw Refusal(.reconfigurationDisabled) }
        // A standalone server has no ensemble to change.
        guard let view = ensemble else { throw Refusal(.unimplemented) }
        let wish = Reconfiguration(joining: joining, leaving: leaving, newMembers: members, expectedVersion: version)
        let changed = try view.changed(by: wish, at: header.zxid, needsClientPorts: !options.access.hasSecurePort)
        let path = Self.configurationPath
        let found = try find(path.utf8.span, tree)
        try require(.write, on: found.node, identities)
        install(changed, in: found)
    }

    /// Prepares a change of the members that the server itself has decided on.
    /// - Returns: `false` while another change is under way; there is no transaction then.
    mutating func reconfigure(to members: EnsembleConfiguration, _ tree: DataTree) -> Bool {
        let path = Self.configurationPath
        // The zxid becomes the version, which must rise. The node is built in, so finding it does not fail.
        guard let view = ensemble, view.lastSeen.version == view.configuration.version,
            lastZxid.rawValue >= view.configuration.version, let found = try? find(path.utf8.span, tree)
        else { return false }
        begin(.none, cxid: 0)
        install(members.with(version: header.zxid.rawValue), in: found)
        return true
    }

    /// Finishes the current transaction as a reconfiguration, given the configuration's node.
    private mutating func install(_ changed: EnsembleConfiguration, in found: (place: PendingChanges.Place, node: Node))
    {
        let (path, text) = (Self.configurationPath, Array(changed.text.utf8))
        let place = found.place
        var node = found.node
        (node.stat.version, node.stat.mzxid, node.stat.mtime) = (-1, header.zxid, header.timeMilliseconds)
        pending.setData(text.span, of: &node, at: path.utf8.span)
        pending.record(node, at: place, by: header.zxid)
        // Record the new configuration, so that further reconfigurations are refused until this one is committed.
        ensemble?.lastSeen = changed
        finish(.reconfigure(path: path, data: text, version: -1))
    }

    // MARK: Single operations

    /// Validates one operation and adds it to the current transaction. If it throws, no node has changed.
    private mutating func add(
        _ write: WriteRequest, _ bytes: Span<UInt8>, _ identities: [Identity], _ tree: DataTree
    ) throws(Refusal) {
        let path = bytes.extracting(write.path)
        switch write.operation {
        case .setData: try setData(write, path, bytes, identities, tree)
        case .delete: try delete(write, path, identities, tree)
        case .setACL: try setACL(write, path, identities, tree)
        case .check:
            try validate(path)
            let node = try find(path, tree).node
            try require(.read, on: node, identities)
            let version = try next(node.stat.version, expected: write.version)
            try take(path.count)
            encoder.add(ChangeRecord(.check, number: version), path: path, bytes)
        default: try create(write, path, bytes, identities, tree)
        }
    }

    private mutating func setData(
        _ write: WriteRequest, _ path: Span<UInt8>, _ bytes: Span<UInt8>, _ identities: [Identity], _ tree: DataTree
    ) throws(Refusal) {
        try validate(path)
        var (place, node) = try find(path, tree)
        try require(.write, on: node, identities)
        let data = bytes.extracting(write.data ?? 0..<0)
        try checkQuota(adding: data.count - node.dataBytes, nodes: 0, at: path, tree)
        let version = try next(node.stat.version, expected: write.version)
        try take(path.count + data.count)
        (node.stat.version, node.stat.mzxid, node.stat.mtime) = (version, header.zxid, header.timeMilliseconds)
        pending.setData(data, of: &node, at: path)
        pending.record(node, at: place, by: header.zxid)
        encoder.add(set: write, version: version, bytes)
    }

    private mutating func setACL(
        _ write: WriteRequest, _ path: Span<UInt8>, _ identities: [Identity], _ tree: DataTree
    ) throws(Refusal) {
        try validate(path)
        let acl = try normalise(write.acl, identities)
        var (place, node) = try find(path, tree)
        try require(.admin, on: node, identities)
        node.stat.aversion = try next(node.stat.aversion, expected: write.version)
        try take(path.count + acl.storedBytes)
        pending.setACL(acl, of: &node)
        encoder.add(ChangeRecord(.setACL, number: node.stat.aversion), path: path, path, acl)
        pending.record(node, at: place, by: header.zxid)
    }

    private mutating func delete(
        _ write: WriteRequest, _ path: Span<UInt8>, _ identities: [Identity], _ tree: DataTree
    ) throws(Refusal) {
        for own in Self.builtIn where own.utf8.span.hasSameBytes(as: path) { throw Refusal(.badArguments) }
        let parent = try find(path.extracting(first: try parentLength(of: path)), tree)
        try require(.delete, on: parent.node, identities)
        let (place, node) = try find(path, tree)
        guard write.version == -1 || write.version == node.stat.version else { throw Refusal(.badVersion) }
        guard node.childCount == 0 else { throw Refusal(.notEmpty) }
        try take(path.count)
        remove(place, from: parent.place)
        encoder.add(ChangeRecord(.delete), path: path, path)
    }

    private mutating func create(
        _ write: WriteRequest, _ path: Span<UInt8>, _ bytes: Span<UInt8>, _ identities: [Identity], _ tree: DataTree
    ) throws(Refusal) {
        var record = ChangeRecord(try storedOperation(of: write), data: write.data)
        (record.isEphemeral, record.timeToLiveMilliseconds) = (write.createsEphemeral, write.timeToLiveMilliseconds)
        let parentPath = path.extracting(first: try parentLength(of: path))
        let acl = try normalise(write.acl, identities)
        var (place, parent) = try find(parentPath, tree)
        try require(.create, on: parent, identities)
        record.number = parent.stat.childCreates &+ 1
        if write.flags == 2 || write.flags == 3 || write.flags == 6 {
            var numbered = exchange(&sequentialPath, with: ByteWriter())
            defer { if numbered.count <= ProposalEncoder.bufferBytes { sequentialPath = numbered } }
            Self.write(path, sequence: parent.stat.childCreates, to: &numbered)
            try insert(record, acl, at: numbered.bytes.span, bytes, under: parent, tree)
        } else {
            try insert(record, acl, at: path, bytes, under: parent, tree)
        }
        parent.childCount += 1
        if record.number > parent.stat.childCreates {
            (parent.stat.childCreates, parent.stat.pzxid) = (record.number, header.zxid)
        }
        pending.record(parent, at: place, by: header.zxid)
    }

    private mutating func insert(
        _ record: ChangeRecord, _ acl: [ACL], at path: Span<UInt8>, _ bytes: Span<UInt8>, under parent: Node,
        _ tree: DataTree
    ) throws(Refusal) {
        try validate(path)
        let place = pending.place(of: path, in: tree)
        guard pending[place] == nil else { throw Refusal(.nodeExists) }
        if case .ephemeral = NodeOwner(stored: parent.stat.owner, extendedTypes: options.extendedTypes) {
            throw Refusal(.noChildrenForEphemerals)
        }
        let data = bytes.extracting(record.data ?? 0..<0)
        try checkQuota(adding: data.count, nodes: 1, at: path, tree)
        try take(path.count + data.count + acl.storedBytes)
        var node = Node(stat: DataTree.stat(createdBy: record, header))
        pending.setACL(acl, of: &node)
        pending.setData(data, of: &node, at: path)
        pending.record(node, at: place, by: header.zxid)
        encoder.add(record, path: path, bytes, acl)
    }

    private mutating func remove(_ path: NodePath, _ tree: DataTree) {
        let bytes = path.utf8.span
        // The path belongs to an existing node, so finding its parent cannot fail.
        let parent = pending.place(of: bytes.extracting(first: (try? parentLength(of: bytes)) ?? 1), in: tree)
        remove(pending.place(of: bytes, in: tree), from: parent)
    }

    private mutating func remove(_ place: PendingChanges.Place, from parentPlace: PendingChanges.Place) {
        pending.record(nil, at: place, by: header.zxid)
        guard var parent = pending[parentPlace] else { return }
        parent.childCount -= 1
        parent.stat.pzxid = max(parent.stat.pzxid, header.zxid)
        pending.record(parent, at: parentPlace, by: header.zxid)
    }

    // MARK: Shared steps

    private var digest: TreeDigest? { options.digestEnabled ? TreeDigest(value: pending.digest) : nil }

    private mutating func begin(_ session: SessionID, cxid: Int32) {
        // A standalone server holds no elections, so its counter rolls over into the next epoch instead of stopping
        // (ZOOKEEPER-1277).
        let zxid = lastZxid.successor ?? Zxid(epoch: lastZxid.epoch &+ 1, counter: 1)
        header = TransactionHeader(session: session, cxid: cxid, zxid: zxid, timeMilliseconds: wall.milliseconds)
        byteCount = TransactionCodec.headerBytes + TransactionCodec.digestBytes
    }

    private mutating func finish(_ change: Change) {
        encoder.append(Transaction(header: header, change: change, digest: digest))
    }

    /// Counts bytes against the transaction's size limit. A transaction can be larger than its request, because `auth`
    /// in each ACL expands to the client's identities.
    private mutating func take(_ bytes: Int) throws(Refusal) {
        byteCount += bytes + Self.partOverheadBytes
        if byteCount > options.sizes.transactionBytes { throw Refusal(.badArguments) }
    }

    @inline(__always)
    private mutating func find(_ path: Span<UInt8>, _ tree: DataTree) throws(Refusal) -> (
        place: PendingChanges.Place, node: Node
    ) {
        guard let place = pending.knownPlace(of: path, in: tree), let node = pending[place] else {
            throw Refusal(.noNode)
        }
        return (place, node)
    }

    private func validate(_ path: Span<UInt8>) throws(Refusal) {
        if case .some = PathViolation.find(in: path) { throw Refusal(.badArguments) }
    }

    @inline(__always)
    private func require(_ permission: Permissions, on node: Node, _ identities: [Identity]) throws(Refusal) {
        guard let acl = pending.acl(of: node), !options.skipACL else { return }
        guard AccessControl.isAllowed(permission, by: acl, identities: identities) else { throw Refusal(.noAuth) }
    }

    private func normalise(_ acl: [ACL]?, _ identities: [Identity]) throws(Refusal) -> [ACL] {
        guard let acl = AccessControl.normalise(acl ?? [], identities: identities, schemes: schemes) else {
            throw Refusal(.invalidACL)
        }
        return acl
    }

    @inline(__always)
    private func checkQuota(adding bytes: Int, nodes: Int, at path: Span<UInt8>, _ tree: DataTree) throws(Refusal) {
        if options.enforceQuota, tree.quotaViolation(adding: bytes, nodes: nodes, at: NodePath(copying: path)) {
            throw Refusal(.quotaExceeded)
        }
    }

    /// The version after a change. The wildcard -1 is skipped, so that no version can ever match everything.
    private func next(_ version: Int32, expected: Int32) throws(Refusal) -> Int32 {
        guard expected == -1 || expected == version else { throw Refusal(.badVersion) }
        return version == -2 ? 0 : version &+ 1
    }

    /// Returns the length of the parent's path. As in Apache ZooKeeper, that is everything before the last slash, even
    /// in an invalid path.
    private func parentLength(of path: Span<UInt8>) throws(Refusal) -> Int {
        var slash = -1
        for index in path.indices {
            guard path[index] != 0 else { throw Refusal(.badArguments) }
            if path[index] == UInt8(ascii: "/") { slash = index }
        }
        guard slash >= 0 else { throw Refusal(.badArguments) }
        return max(slash, 1)
    }

    /// Validates a create's flags and TTL, and returns the operation code to store in the transaction.
    private func storedOperation(of create: WriteRequest) throws(Refusal) -> OperationCode {
        guard (0...6).contains(create.flags) else { throw Refusal(.badArguments) }
        let hasTimeToLive = create.flags >= 5
        if hasTimeToLive, !options.extendedTypes { throw Refusal(.unimplemented) }
        // TTL flags and the createTTL operation must be used together. Apache ZooKeeper accepts some mismatches, one of
        // which yields a transaction that stops its server.
        guard hasTimeToLive == (create.operation == .createTTL),
            !hasTimeToLive || (1...NodeOwner.maximumTimeToLiveMilliseconds).contains(create.timeToLiveMilliseconds)
        else { throw Refusal(.badArguments) }
        return create.flags == 4 ? .createContainer : create.operation
    }

    /// Fills the writer with the path followed by the signed sequence number, formatted as `%010d`.
    private static func write(_ path: Span<UInt8>, sequence number: Int32, to writer: inout ByteWriter) {
        writer.truncate(to: 0)
        writer.writeSpan(path)
        if number < 0 { writer.writeByte(UInt8(ascii: "-")) }
        var place: UInt32 = (-999_999_999..<0).contains(number) ? 100_000_000 : 1_000_000_000
        while place > 0 {
            writer.writeByte(UInt8(ascii: "0") + UInt8(number.magnitude / place % 10))
            place /= 10
        }
    }
}

extension [ACL] {
    /// The encoded size of the ACL in a transaction.
    fileprivate var storedBytes: Int {
        self == .open ? 31 : reduce(4) { $0 + 12 + $1.identity.scheme.utf8.count + $1.identity.id.utf8.count }
    }
}
