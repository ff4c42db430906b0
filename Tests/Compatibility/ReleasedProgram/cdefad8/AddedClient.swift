import ConclaveClient
import ConclaveCore

/// The types, and what they conform to.
@available(*, deprecated)
func nameAddedClient() {
    let _: [any CustomDebugStringConvertible.Type] = [SessionTicket.self]
    let _: [any CustomReflectable.Type] = [
        Credential.self, SessionTicket.self, ZooKeeperClient.self, ZooKeeperClient.TLS.self,
    ]
    let _: [any CustomStringConvertible.Type] = [SessionTicket.self, ZooKeeperClient.self, ZooKeeperClient.TLS.self]
    let _: [any Hashable.Type] = [ReadConsistency.self, WriteOperation.self]
    let _: [any Sendable.Type] = [
        EnsembleClient.self, ReadConsistency.self, WriteOperation.self, ZooKeeperClient.TLS.self,
    ]
    let _: [any SessionSource.Type] = [EnsembleClient.self, ZooKeeperClient.self]
}

@available(*, deprecated)
func useArrayOfACLAdditions() {
    let _: [ACL] = .clientDefault
}

@available(*, deprecated)
func useCredentialAdditions() {
    let it: Credential = value()
    let _: Credential = Credential.sasl(user: value() as String, password: value() as String)
    let _: Credential = Credential.sasl(user: "a", password: "a")
    let _: Credential = Credential.kerberos(service: value() as String, keytab: value() as String?)
    let _: Credential = Credential.kerberos(service: "a", keytab: "a")
    let _: Credential = Credential.kerberos()
    let _: Mirror = it.customMirror
}

@available(*, deprecated)
func useEnsembleClient() async {
    let it: EnsembleClient = value()
    let _: ZooKeeperClient = it.session
    await it.close()
    do throws(ZooKeeperError) {
        _ = try EnsembleClient(connectingTo: value() as String, options: value() as ZooKeeperClient.Options)
        _ = try EnsembleClient(connectingTo: "a", options: .init())
        _ = try EnsembleClient(connectingTo: "a")
        try await it.ready()
        try await it.run()
        try await it.run(until: { try await later() })
        try await it.run { try await later() }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useReadConsistency() {
    let it: ReadConsistency = value()
    let _: [ReadConsistency] = [.sequential, .latest]
    switch it {
    case .sequential: break
    case .latest: break
    }
}

@available(*, deprecated)
func useSessionTicketAdditions() {
    let it: SessionTicket = value()
    let _: String = it.description
    let _: String = it.debugDescription
    let _: Mirror = it.customMirror
}

@available(*, deprecated)
func useWatchEventAdditions() {
    _ = WatchEvent(value() as WatchEvent.Kind, path: value() as String, zxid: value() as Zxid?)
    _ = WatchEvent(.deleted, path: "a", zxid: value() as Zxid?)
    let it: WatchEvent = value()
    let _: Zxid? = it.zxid
    let _: Bool = it == it
    var hasher = Hasher()
    it.hash(into: &hasher)
}

@available(*, deprecated)
func useWriteOperationAdditions() {
    let _: WriteOperation = .create(
        value() as String, value() as [UInt8]?, mode: value() as CreateMode, acl: value() as [ACL])
    let _: WriteOperation = .create("a", [1], mode: value() as CreateMode, acl: .clientDefault)
    let _: WriteOperation = .create("a", [1])
}

@available(*, deprecated)
func useZooKeeperClientAdditions() async {
    let it: ZooKeeperClient = value()
    let _: ZooKeeperClient = it.session
    let _: String = it.description
    let _: Mirror = it.customMirror
    do throws(ZooKeeperError) {
        let _: Stat? = try await it.exists(value() as String, consistency: value() as ReadConsistency)
        let _: Stat? = try await it.exists("a", consistency: .latest)
        let _: NodeData = try await it.data(at: value() as String, consistency: value() as ReadConsistency)
        let _: NodeData = try await it.data(at: "a", consistency: .latest)
        let _: Children = try await it.children(of: value() as String, consistency: value() as ReadConsistency)
        let _: Children = try await it.children(of: "a", consistency: .latest)
        let _: (acl: [ACL], stat: Stat) = try await it.acl(
            of: value() as String, consistency: value() as ReadConsistency)
        let _: (acl: [ACL], stat: Stat) = try await it.acl(of: "a", consistency: .latest)
        let _: [ReadResult] = try await it.read(value() as [ReadOperation], consistency: value() as ReadConsistency)
        let _: [ReadResult] = try await it.read([.data("/a")], consistency: .latest)
        let _: ZooKeeperClient = try await ZooKeeperClient.connect(
            to: value() as String, tls: value() as ZooKeeperClient.TLS, options: value() as ZooKeeperClient.Options)
        let _: ZooKeeperClient = try await ZooKeeperClient.connect(to: "a", tls: .init(), options: .init())
        let _: ZooKeeperClient = try await ZooKeeperClient.connect(to: "a", tls: .init())
        let _: (node: NodeData, change: Watch) = try await it.watchData(
            at: value() as String, consistency: value() as ReadConsistency)
        let _: (node: NodeData, change: Watch) = try await it.watchData(at: "a", consistency: .latest)
        let _: (stat: Stat?, change: Watch) = try await it.watchExists(
            value() as String, consistency: value() as ReadConsistency)
        let _: (stat: Stat?, change: Watch) = try await it.watchExists("a", consistency: .latest)
        let _: (children: Children, change: Watch) = try await it.watchChildren(
            of: value() as String, consistency: value() as ReadConsistency)
        let _: (children: Children, change: Watch) = try await it.watchChildren(of: "a", consistency: .latest)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useZooKeeperClientOptionsAdditions() {
    _ = ZooKeeperClient.Options(
        sessionTimeout: value() as Duration, connectTimeout: value() as Duration, credentials: value() as [Credential],
        defaultACL: value() as [ACL]?, allowsReadOnly: value() as Bool, holdMargin: value() as Duration?,
        maximumFrameBytes: value() as Int, maximumAnswerBytes: value() as Int, maximumUnreadEventBytes: value() as Int,
        requestTimeout: value() as Duration?, maximumPendingRequests: value() as Int, resume: value() as SessionTicket?,
        instruments: value() as (any ClientInstruments)?)
    _ = ZooKeeperClient.Options(
        sessionTimeout: .seconds(1), connectTimeout: .seconds(1), credentials: [.sasl(user: "a", password: "a")],
        defaultACL: .clientDefault, allowsReadOnly: true, holdMargin: .seconds(1), maximumFrameBytes: 1,
        maximumAnswerBytes: 1, maximumUnreadEventBytes: 1, requestTimeout: .seconds(1), maximumPendingRequests: 1,
        resume: value() as SessionTicket?, instruments: value() as (any ClientInstruments)?)
    _ = ZooKeeperClient.Options()
    _ = ZooKeeperClient.Options(
        tls: value() as ZooKeeperClient.TLS?, sessionTimeout: value() as Duration, connectTimeout: value() as Duration,
        credentials: value() as [Credential], defaultACL: value() as [ACL]?, allowsReadOnly: value() as Bool,
        holdMargin: value() as Duration?, maximumFrameBytes: value() as Int, maximumAnswerBytes: value() as Int,
        maximumUnreadEventBytes: value() as Int, requestTimeout: value() as Duration?,
        maximumPendingRequests: value() as Int, resume: value() as SessionTicket?,
        instruments: value() as (any ClientInstruments)?)
    _ = ZooKeeperClient.Options(
        tls: .init(), sessionTimeout: .seconds(1), connectTimeout: .seconds(1),
        credentials: [.sasl(user: "a", password: "a")], defaultACL: .clientDefault, allowsReadOnly: true,
        holdMargin: .seconds(1), maximumFrameBytes: 1, maximumAnswerBytes: 1, maximumUnreadEventBytes: 1,
        requestTimeout: .seconds(1), maximumPendingRequests: 1, resume: value() as SessionTicket?,
        instruments: value() as (any ClientInstruments)?)
    _ = ZooKeeperClient.Options(tls: .init())
    var it: ZooKeeperClient.Options = value()
    let _: ZooKeeperClient.TLS? = it.tls
    it.tls = value() as ZooKeeperClient.TLS?
    let _: [ACL]? = it.defaultACL
    it.defaultACL = value() as [ACL]?
    let _: Int = it.maximumAnswerBytes
    it.maximumAnswerBytes = value() as Int
    let _: Int = it.maximumUnreadEventBytes
    it.maximumUnreadEventBytes = value() as Int
    let _: (any ClientInstruments)? = it.instruments
    it.instruments = value() as (any ClientInstruments)?
}

@available(*, deprecated)
func useZooKeeperClientTLS() {
    _ = ZooKeeperClient.TLS(
        trustFile: value() as String?, certificateFile: value() as String?, keyFile: value() as String?,
        password: value() as String?, trustPassword: value() as String?, verifiesHostName: value() as Bool,
        allowsTLS12: value() as Bool)
    _ = ZooKeeperClient.TLS(
        trustFile: "a", certificateFile: "a", keyFile: "a", password: "a", trustPassword: "a", verifiesHostName: true,
        allowsTLS12: true)
    _ = ZooKeeperClient.TLS()
    var it: ZooKeeperClient.TLS = value()
    let _: String? = it.trustFile
    it.trustFile = value() as String?
    let _: String? = it.certificateFile
    it.certificateFile = value() as String?
    let _: String? = it.keyFile
    it.keyFile = value() as String?
    let _: String? = it.password
    it.password = value() as String?
    let _: String? = it.trustPassword
    it.trustPassword = value() as String?
    let _: Bool = it.verifiesHostName
    it.verifiesHostName = value() as Bool
    let _: Bool = it.allowsTLS12
    it.allowsTLS12 = value() as Bool
    let _: String = it.description
    let _: Mirror = it.customMirror
}

@available(*, deprecated)
func useErrorAdditions() {
    let _: Bool = (value() as any Error).isCancellation
    let _: Bool = (value() as ZooKeeperError).isCancellation
}
