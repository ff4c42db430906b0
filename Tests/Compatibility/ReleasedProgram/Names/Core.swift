import ConclaveCore

/// The types, and what they conform to.
@available(*, deprecated)
func nameCore() {
    let _: [any Comparable.Type] = [ServerID.self, SessionID.self, Zxid.self]
    let _: [any CustomStringConvertible.Type] = [
        ServerID.self, SessionID.self, ZooKeeperError.self, ZooKeeperError.Code.self, Zxid.self,
    ]
    let _: [any Equatable.Type] = [ZooKeeperError.self]
    let _: [any Error.Type] = [ZooKeeperError.self]
    let _: [any ExpressibleByIntegerLiteral.Type] = [ServerID.self]
    let _: [any Hashable.Type] = [
        ACL.self, CreateMode.self, Identity.self, Permissions.self, ServerID.self, SessionID.self, Stat.self,
        WatchEvent.self, WatchEvent.Kind.self, ZooKeeperError.Code.self, Zxid.self,
    ]
    let _: [any OptionSet.Type] = [Permissions.self]
    let _: [any RawRepresentable.Type] = [
        ServerID.self, SessionID.self, WatchEvent.Kind.self, ZooKeeperError.Code.self, Zxid.self,
    ]
    let _: [any Sendable.Type] = [
        ACL.self, CreateMode.self, Identity.self, Permissions.self, ServerID.self, SessionID.self, Stat.self,
        WatchEvent.self, WatchEvent.Kind.self, ZooKeeperError.self, ZooKeeperError.Code.self, Zxid.self,
    ]
}

@available(*, deprecated)
func useACL() {
    var it = ACL(value() as Permissions, for: value() as Identity)
    it = ACL(.read, for: .anyone)
    let _: Permissions = it.permissions
    it.permissions = value() as Permissions
    let _: Identity = it.identity
    it.identity = value() as Identity
}

@available(*, deprecated)
func useCreateMode() {
    let it: CreateMode = value()
    let _: [CreateMode] = [
        .persistent, .ephemeral, .persistentSequential, .ephemeralSequential, .container,
        .timeToLive(value() as Duration), .timeToLive(.seconds(1)), .timeToLiveSequential(value() as Duration),
        .timeToLiveSequential(.seconds(1)),
    ]
    switch it {
    case .persistent: break
    case .ephemeral: break
    case .persistentSequential: break
    case .ephemeralSequential: break
    case .container: break
    case .timeToLive(let part):
        let _: Duration = part
    case .timeToLiveSequential(let part):
        let _: Duration = part
    }
    let _: Bool = it.isEphemeral
    let _: Bool = it.isSequential
}

@available(*, deprecated)
func useIdentity() {
    var it = Identity(scheme: value() as String, id: value() as String)
    it = Identity(scheme: "a", id: "a")
    let _: [Identity] = [.anyone, .creator]
    let _: String = it.scheme
    it.scheme = value() as String
    let _: String = it.id
    it.id = value() as String
}

@available(*, deprecated)
func usePermissions() {
    var it = Permissions(rawValue: value() as Int32)
    it = Permissions(rawValue: 1)
    let _: [Permissions] = [.read, .write, .create, .delete, .admin, .all]
    let _: Int32 = it.rawValue
}

@available(*, deprecated)
func useServerID() {
    var it = ServerID(rawValue: value() as Int64)
    it = ServerID(rawValue: 1)
    it = ServerID(integerLiteral: value() as Int64)
    it = ServerID(integerLiteral: 1)
    let _: Int64 = it.rawValue
    let _: Bool = it < it
    let _: String = it.description
}

@available(*, deprecated)
func useSessionID() {
    var it = SessionID(rawValue: value() as Int64)
    it = SessionID(rawValue: 1)
    let _: [SessionID] = [.none]
    let _: Int64 = it.rawValue
    let _: Bool = it < it
    let _: String = it.description
}

@available(*, deprecated)
func useStat() {
    var it = Stat(
        czxid: value() as Zxid, mzxid: value() as Zxid, ctime: value() as Int64, mtime: value() as Int64,
        version: value() as Int32, cversion: value() as Int32, aversion: value() as Int32,
        ephemeralOwner: value() as SessionID, dataLength: value() as Int32, numChildren: value() as Int32,
        pzxid: value() as Zxid)
    it = Stat(
        czxid: .zero, mzxid: .zero, ctime: 1, mtime: 1, version: 1, cversion: 1, aversion: 1, ephemeralOwner: .none,
        dataLength: 1, numChildren: 1, pzxid: .zero)
    let _: Zxid = it.czxid
    it.czxid = value() as Zxid
    let _: Zxid = it.mzxid
    it.mzxid = value() as Zxid
    let _: Int64 = it.ctime
    it.ctime = value() as Int64
    let _: Int64 = it.mtime
    it.mtime = value() as Int64
    let _: Int32 = it.version
    it.version = value() as Int32
    let _: Int32 = it.cversion
    it.cversion = value() as Int32
    let _: Int32 = it.aversion
    it.aversion = value() as Int32
    let _: SessionID = it.ephemeralOwner
    it.ephemeralOwner = value() as SessionID
    let _: Int32 = it.dataLength
    it.dataLength = value() as Int32
    let _: Int32 = it.numChildren
    it.numChildren = value() as Int32
    let _: Zxid = it.pzxid
    it.pzxid = value() as Zxid
}

@available(*, deprecated)
func useWatchEvent() {
    var it = WatchEvent(value() as WatchEvent.Kind, path: value() as String)
    it = WatchEvent(.created, path: "a")
    let _: WatchEvent.Kind = it.kind
    let _: String = it.path
}

@available(*, deprecated)
func useWatchEventKind() {
    let it: WatchEvent.Kind = value()
    let _: [WatchEvent.Kind] = [.created, .deleted, .dataChanged, .childrenChanged]
    switch it {
    case .created: break
    case .deleted: break
    case .dataChanged: break
    case .childrenChanged: break
    }
    let _: WatchEvent.Kind? = WatchEvent.Kind(rawValue: value() as Int32)
    let _: WatchEvent.Kind? = WatchEvent.Kind(rawValue: 1)
}

@available(*, deprecated)
func useZooKeeperError() {
    var it = ZooKeeperError(
        value() as ZooKeeperError.Code, path: value() as String?, message: value() as String?,
        underlying: value() as (any Error)?)
    it = ZooKeeperError(.ok, path: "a", message: "a", underlying: value() as (any Error)?)
    it = ZooKeeperError(.ok)
    let _: ZooKeeperError.Code = it.code
    let _: String? = it.path
    let _: String = it.message
    let _: (any Error)? = it.underlying
    let _: Bool = it.isOutcomeUnknown
    let _: Bool = it.isSessionOver
    let _: String = it.description
    let _: Bool = it == it
}

@available(*, deprecated)
func useZooKeeperErrorCode() {
    var it = ZooKeeperError.Code(rawValue: value() as Int32)
    it = ZooKeeperError.Code(rawValue: 1)
    let _: [ZooKeeperError.Code] = [
        .ok, .systemError, .runtimeInconsistency, .dataInconsistency, .connectionLoss, .marshallingError,
        .unimplemented, .operationTimeout, .badArguments, .newConfigurationNoQuorum, .reconfigurationInProgress,
        .noNode, .noAuth, .badVersion, .noChildrenForEphemerals, .nodeExists, .notEmpty, .sessionExpired, .invalidACL,
        .authenticationFailed, .sessionMoved, .notReadOnly, .ephemeralOnLocalSession, .noWatcher, .requestTimeout,
        .reconfigurationDisabled, .saslRequired, .quotaExceeded, .throttled, .closed, .cancelled, .unreachable,
        .protocolViolation, .deadlineExceeded, .holdLost, .storageFailure, .badConfiguration, .selfDeadlock,
        .sequenceExhausted, .barrierBroken,
    ]
    let _: Int32 = it.rawValue
    let _: String = it.description
    let _: String = it.explanation
}

@available(*, deprecated)
func useZxid() {
    var it = Zxid(rawValue: value() as Int64)
    it = Zxid(rawValue: 1)
    it = Zxid(epoch: value() as UInt32, counter: value() as UInt32)
    it = Zxid(epoch: 1, counter: 1)
    let _: [Zxid] = [.zero]
    let _: Int64 = it.rawValue
    let _: UInt32 = it.epoch
    let _: UInt32 = it.counter
    let _: Bool = it < it
    let _: String = it.description
}

@available(*, deprecated)
func useArrayOfACL() {
    let _: [[ACL]] = [.open, .readOnly, .creatorOnly]
}
