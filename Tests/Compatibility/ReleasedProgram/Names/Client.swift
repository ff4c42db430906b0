import ConclaveClient
import ConclaveCore

/// The types, and what they conform to.
@available(*, deprecated)
func nameClient() {
    let _: [any AsyncIteratorProtocol.Type] = [PersistentWatch.Iterator.self, SessionStates.Iterator.self]
    let _: [any AsyncSequence.Type] = [PersistentWatch.self, SessionStates.self]
    let _: [any CustomDebugStringConvertible.Type] = [Credential.self]
    let _: [any CustomStringConvertible.Type] = [Credential.self]
    let _: [any Equatable.Type] = [HoldEnd.self, ReadResult.self]
    let _: [any Hashable.Type] = [
        Children.self, CreatedNode.self, Credential.self, NodeData.self, Operation.self, OperationResult.self,
        ReadOperation.self, SessionState.self, SessionTicket.self, WatchKind.self,
    ]
    let _: [any Sendable.Type] = [
        Children.self, CreatedNode.self, Credential.self, HoldEnd.self, NodeData.self, Operation.self,
        OperationResult.self, PersistentWatch.self, ReadOperation.self, ReadResult.self, SessionState.self,
        SessionStates.self, SessionTicket.self, Watch.self, WatchKind.self, ZooKeeperClient.self,
        ZooKeeperClient.Options.self,
    ]
}

@available(*, deprecated)
func useChildren() {
    var it = Children(names: value() as [String], stat: value() as Stat)
    it = Children(names: ["a"], stat: value() as Stat)
    let _: [String] = it.names
    let _: Stat = it.stat
}

@available(*, deprecated)
func useCreatedNode() {
    var it = CreatedNode(path: value() as String, stat: value() as Stat)
    it = CreatedNode(path: "a", stat: value() as Stat)
    let _: String = it.path
    let _: Stat = it.stat
    let _: Substring = it.name
}

@available(*, deprecated)
func useCredential() {
    var it = Credential(scheme: value() as String, secret: value() as [UInt8])
    it = Credential(scheme: "a", secret: [1])
    let _: [Credential] = [
        .digest(user: value() as String, password: value() as String), .digest(user: "a", password: "a"),
    ]
    let _: String = it.scheme
    let _: [UInt8] = it.secret
    let _: String = it.description
    let _: String = it.debugDescription
}

@available(*, deprecated)
func useHoldEnd() {
    let it: HoldEnd = value()
    let _: [HoldEnd] = [.lapsed, .sessionOver(value() as ZooKeeperError)]
    switch it {
    case .lapsed: break
    case .sessionOver(let part):
        let _: ZooKeeperError = part
    }
}

@available(*, deprecated)
func useNodeData() {
    var it = NodeData(data: value() as [UInt8]?, stat: value() as Stat)
    it = NodeData(data: [1], stat: value() as Stat)
    let _: [UInt8]? = it.data
    let _: Stat = it.stat
    let _: [UInt8] = it.bytes
}

@available(*, deprecated)
func useOperation() {
    let it: Operation = value()
    let _: [Operation] = [
        .create(value() as String, value() as [UInt8]?, mode: value() as CreateMode, acl: value() as [ACL]),
        .create("a", [1], mode: .persistent, acl: .open), .create("a", [1]),
        .delete(value() as String, version: value() as Int32?), .delete("a", version: 1), .delete("a"),
        .setData(value() as String, value() as [UInt8]?, version: value() as Int32?), .setData("a", [1], version: 1),
        .setData("a", [1]), .check(value() as String, version: value() as Int32?), .check("a", version: 1), .check("a"),
    ]
    switch it {
    case .create(let part0, let part1, let part2, let part3):
        let _: String = part0
        let _: [UInt8]? = part1
        let _: CreateMode = part2
        let _: [ACL] = part3
    case .delete(let part0, let part1):
        let _: String = part0
        let _: Int32? = part1
    case .setData(let part0, let part1, let part2):
        let _: String = part0
        let _: [UInt8]? = part1
        let _: Int32? = part2
    case .check(let part0, let part1):
        let _: String = part0
        let _: Int32? = part1
    }
    let _: String = it.path
}

@available(*, deprecated)
func useOperationResult() {
    let it: OperationResult = value()
    let _: [OperationResult] = [
        .created(path: value() as String, stat: value() as Stat?), .created(path: "a", stat: value() as Stat?),
        .deleted, .dataSet(value() as Stat), .checked,
    ]
    switch it {
    case .created(let part0, let part1):
        let _: String = part0
        let _: Stat? = part1
    case .deleted: break
    case .dataSet(let part):
        let _: Stat = part
    case .checked: break
    }
}

@available(*, deprecated)
func usePersistentWatch() async throws {
    let it: PersistentWatch = value()
    let _: (WatchEvent).Type = PersistentWatch.Element.self
    let _: (ZooKeeperError).Type = PersistentWatch.Failure.self
    let _: String = it.path
    let _: PersistentWatch.Iterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: WatchEvent = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func usePersistentWatchIterator() async throws {
    var it: PersistentWatch.Iterator = value()
    do throws(ZooKeeperError) {
        let _: WatchEvent? = try await it.next()
        let _: WatchEvent? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useReadOperation() {
    let it: ReadOperation = value()
    let _: [ReadOperation] = [.data(value() as String), .data("a"), .children(value() as String), .children("a")]
    switch it {
    case .data(let part):
        let _: String = part
    case .children(let part):
        let _: String = part
    }
    let _: String = it.path
}

@available(*, deprecated)
func useReadResult() {
    let it: ReadResult = value()
    let _: [ReadResult] = [
        .data(value() as NodeData), .children(value() as [String]), .children(["a"]),
        .failed(value() as ZooKeeperError),
    ]
    switch it {
    case .data(let part):
        let _: NodeData = part
    case .children(let part):
        let _: [String] = part
    case .failed(let part):
        let _: ZooKeeperError = part
    }
}

@available(*, deprecated)
func useSessionState() {
    let it: SessionState = value()
    let _: [SessionState] = [
        .connecting, .connected, .reconnected, .readOnly, .suspended, .expired, .closed, .authenticationFailed,
    ]
    switch it {
    case .connecting: break
    case .connected: break
    case .reconnected: break
    case .readOnly: break
    case .suspended: break
    case .expired: break
    case .closed: break
    case .authenticationFailed: break
    }
    let _: Bool = it.isOver
}

@available(*, deprecated)
func useSessionStates() async throws {
    let it: SessionStates = value()
    let _: (SessionState).Type = SessionStates.Element.self
    let _: (Never).Type = SessionStates.Failure.self
    let _: SessionStates.Iterator = it.makeAsyncIterator()
    for await element in it { let _: SessionState = element }
}

@available(*, deprecated)
func useSessionStatesIterator() async throws {
    var it: SessionStates.Iterator = value()
    let _: SessionState? = await it.next()
    let _: SessionState? = await it.next(isolation: #isolation)
}

@available(*, deprecated)
func useSessionTicket() {
    var it = SessionTicket(session: value() as SessionID, password: value() as [UInt8])
    it = SessionTicket(session: .none, password: [1])
    let _: SessionID = it.session
    let _: [UInt8] = it.password
}

@available(*, deprecated)
func useWatch() async throws {
    let it: Watch = value()
    let _: String = it.path
    let _: WatchEvent? = it.event
    do throws(ZooKeeperError) {
        let _: WatchEvent = try await it.fired()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useWatchKind() {
    let it: WatchKind = value()
    let _: [WatchKind] = [.data, .children, .any]
    switch it {
    case .data: break
    case .children: break
    case .any: break
    }
}

@available(*, deprecated)
func useZooKeeperClient() async throws {
    let it: ZooKeeperClient = value()
    let _: ContinuousClock.Instant = it.validUntil
    let _: Bool = it.isHolding
    await it.close()
    let _: SessionID = it.sessionID
    let _: SessionTicket = it.ticket
    let _: Duration = it.sessionTimeout
    let _: String = it.chroot
    let _: SessionState = it.state
    let _: SessionStates = it.states
    do throws(ZooKeeperError) {
        let _: [String] = try await it.ephemerals(under: value() as String)
        let _: [String] = try await it.ephemerals(under: "a")
        let _: [String] = try await it.ephemerals()
        let _: Int = try await it.descendantCount(of: value() as String)
        let _: Int = try await it.descendantCount(of: "a")
        let _: [Identity] = try await it.identities()
        try await it.authenticate(value() as Credential)
        let _: NodeData = try await it.configuration()
        let _: NodeData = try await it.reconfigure(
            joining: value() as String?, leaving: value() as String?, members: value() as String?,
            fromVersion: value() as Int64)
        try await it.reconfigure(joining: "a", leaving: "a", members: "a", fromVersion: 1)
        try await it.reconfigure()
        let _: CreatedNode = try await it.create(
            value() as String, value() as [UInt8]?, mode: value() as CreateMode, acl: value() as [ACL])
        try await it.create("a", [1], mode: .persistent, acl: .open)
        try await it.create("a")
        try await it.delete(value() as String, version: value() as Int32?)
        try await it.delete("a", version: 1)
        try await it.delete("a")
        let _: Stat? = try await it.exists(value() as String)
        let _: Stat? = try await it.exists("a")
        let _: NodeData = try await it.data(at: value() as String)
        let _: NodeData = try await it.data(at: "a")
        let _: Stat = try await it.setData(at: value() as String, to: value() as [UInt8]?, version: value() as Int32?)
        try await it.setData(at: "a", to: [1], version: 1)
        try await it.setData(at: "a", to: [1])
        let _: Children = try await it.children(of: value() as String)
        let _: Children = try await it.children(of: "a")
        let _: (acl: [ACL], stat: Stat) = try await it.acl(of: value() as String)
        let _: (acl: [ACL], stat: Stat) = try await it.acl(of: "a")
        let _: Stat = try await it.setACL(of: value() as String, to: value() as [ACL], version: value() as Int32?)
        try await it.setACL(of: "a", to: .open, version: 1)
        try await it.setACL(of: "a", to: .open)
        try await it.sync(value() as String)
        try await it.sync("a")
        try await it.sync()
        let _: CreatedNode = try await it.createProtected(
            value() as String, prefix: value() as String?, value() as [UInt8]?, mode: value() as CreateMode,
            acl: value() as [ACL])
        let _: CreatedNode = try await it.createProtected("a", prefix: "a", [1], mode: .persistent, acl: .open)
        let _: CreatedNode = try await it.createProtected("a")
        try await it.ensurePath(value() as String, acl: value() as [ACL])
        try await it.ensurePath("a", acl: .open)
        try await it.ensurePath("a")
        try await it.deleteSubtree(value() as String)
        try await it.deleteSubtree("a")
        let _: [OperationResult] = try await it.transaction(value() as [Operation])
        try await it.transaction([.delete("/a")])
        let _: [ReadResult] = try await it.read(value() as [ReadOperation])
        let _: [ReadResult] = try await it.read([.data("/a")])
        let _: (node: NodeData, change: Watch) = try await it.watchData(at: value() as String)
        let _: (node: NodeData, change: Watch) = try await it.watchData(at: "a")
        let _: (stat: Stat?, change: Watch) = try await it.watchExists(value() as String)
        let _: (stat: Stat?, change: Watch) = try await it.watchExists("a")
        let _: (children: Children, change: Watch) = try await it.watchChildren(of: value() as String)
        let _: (children: Children, change: Watch) = try await it.watchChildren(of: "a")
        let _: PersistentWatch = try await it.watch(value() as String, recursive: value() as Bool)
        let _: PersistentWatch = try await it.watch("a", recursive: true)
        let _: PersistentWatch = try await it.watch("a")
        try await it.removeWatches(at: value() as String, kind: value() as WatchKind)
        try await it.removeWatches(at: "a", kind: .data)
        let _: ZooKeeperClient = try await ZooKeeperClient.connect(
            to: value() as String, options: value() as ZooKeeperClient.Options)
        let _: ZooKeeperClient = try await ZooKeeperClient.connect(to: "a", options: value() as ZooKeeperClient.Options)
        let _: ZooKeeperClient = try await ZooKeeperClient.connect(to: "a")
    } catch { let _: ZooKeeperError = error }
    do throws(CancellationError) {
        let _: HoldEnd = try await it.holdEnd()
    } catch { let _: CancellationError = error }
}

@available(*, deprecated)
func useZooKeeperClientOptions() {
    var it = ZooKeeperClient.Options()
    it = ZooKeeperClient.Options(sessionTimeout: value() as Duration, credentials: value() as [Credential])
    it = ZooKeeperClient.Options(sessionTimeout: .seconds(1), credentials: [.digest(user: "a", password: "b")])
    it = ZooKeeperClient.Options(sessionTimeout: .seconds(1))
    let _: Duration = it.sessionTimeout
    it.sessionTimeout = value() as Duration
    let _: Duration = it.connectTimeout
    it.connectTimeout = value() as Duration
    let _: [Credential] = it.credentials
    it.credentials = value() as [Credential]
    let _: Bool = it.allowsReadOnly
    it.allowsReadOnly = value() as Bool
    let _: Duration? = it.holdMargin
    it.holdMargin = value() as Duration?
    let _: Int = it.maximumFrameBytes
    it.maximumFrameBytes = value() as Int
    let _: Duration? = it.requestTimeout
    it.requestTimeout = value() as Duration?
    let _: Int = it.maximumPendingRequests
    it.maximumPendingRequests = value() as Int
    let _: SessionTicket? = it.resume
    it.resume = value() as SessionTicket?
}

@available(*, deprecated)
func useClientFunctions() async throws {
    var count = 0
    let _: Int = try await withZooKeeperClient(
        connectedTo: value() as String, options: value() as ZooKeeperClient.Options
    ) { (_: ZooKeeperClient) in
        count += 1
        return try await later()
    }
    let _: Int = try await withZooKeeperClient(connectedTo: "a", options: value() as ZooKeeperClient.Options) { _ in
        count += 1
        return try await later()
    }
    let _: Int = try await withZooKeeperClient(connectedTo: "a") { _ in
        count += 1
        return try await later()
    }
}
