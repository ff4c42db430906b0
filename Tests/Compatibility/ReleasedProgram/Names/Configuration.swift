import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameConfiguration() {
    let _: [any AsyncIteratorProtocol.Type] = [
        Configuration<Settings>.Updates.AsyncIterator.self, ConfigurationSet.Updates.AsyncIterator.self,
    ]
    let _: [any AsyncSequence.Type] = [Configuration<Settings>.Updates.self, ConfigurationSet.Updates.self]
    let _: [any CustomStringConvertible.Type] = [InvalidConfiguration.self]
    let _: [any Error.Type] = [InvalidConfiguration.self]
    let _: [any Hashable.Type] = [
        Configuration<Settings>.Expectation.self, ConfigurationAcknowledgement.self,
        ConfigurationRevision<Settings>.self, ConfigurationSnapshot.self, InvalidConfiguration.self,
    ]
    let _: [any Sendable.Type] = [
        Configuration<Settings>.self, Configuration<Settings>.Expectation.self, Configuration<Settings>.Updates.self,
        ConfigurationAcknowledgement.self, ConfigurationDraft.self, ConfigurationOptions<Settings>.self,
        ConfigurationRevision<Settings>.self, ConfigurationSet.self, ConfigurationSet.Updates.self,
        ConfigurationSnapshot.self, InvalidConfiguration.self,
    ]
}

@available(*, deprecated)
func useConfiguration() async throws {
    var count = 0
    var it = Configuration<Settings>(
        value() as ZooKeeperClient, at: value() as String, options: value() as ConfigurationOptions<Settings>,
        acl: value() as [ACL])
    it = Configuration<Settings>(
        value() as ZooKeeperClient, at: "a", options: value() as ConfigurationOptions<Settings>, acl: .open)
    it = Configuration<Settings>(value() as ZooKeeperClient, at: "a")
    let _: ConfigurationRevision<Settings>? = it.lastKnownGood
    let _: String? = it.backupProblem
    await it.waitUntilBackedUp()
    let _: Bool = it.isConnected
    let _: Configuration<Settings>.Updates = it.updates
    do throws(ZooKeeperError) {
        try await it.follow(as: value() as String) { (_: ConfigurationRevision<Settings>) in
            count += 1
            try await later() as Void
        }
        try await it.follow(as: "a") { _ in
            count += 1
            try await later() as Void
        }
        try await it.acknowledge(
            value() as ConfigurationRevision<Settings>, as: value() as String, refusal: value() as String?)
        try await it.acknowledge(value() as ConfigurationRevision<Settings>, as: "a", refusal: "a")
        try await it.acknowledge(value() as ConfigurationRevision<Settings>, as: "a")
        let _: [ConfigurationAcknowledgement] = try await it.acknowledgements()
        let _: [ConfigurationAcknowledgement] = try await it.answers(
            to: value() as ConfigurationRevision<Settings>, from: value() as Int, timeout: value() as Duration?)
        let _: [ConfigurationAcknowledgement] = try await it.answers(
            to: value() as ConfigurationRevision<Settings>, from: 1, timeout: .seconds(1))
        let _: [ConfigurationAcknowledgement] = try await it.answers(
            to: value() as ConfigurationRevision<Settings>, from: 1)
        let _: [ConfigurationRevision<Settings>] = try await it.history(limit: value() as Int)
        let _: [ConfigurationRevision<Settings>] = try await it.history(limit: 1)
        let _: [ConfigurationRevision<Settings>] = try await it.history()
    } catch { let _: ZooKeeperError = error }
    let _: ConfigurationRevision<Settings> = try await it.rollBack(
        to: value() as Int32, expecting: value() as Configuration<Settings>.Expectation)
    try await it.rollBack(to: 1, expecting: value() as Configuration<Settings>.Expectation)
    try await it.rollBack(to: 1)
    let _: ConfigurationRevision<Settings>? = try await it.current()
    let _: ConfigurationRevision<Settings> = try await it.publish(
        value() as Settings, expecting: value() as Configuration<Settings>.Expectation)
    try await it.publish(value() as Settings)
    let _: ConfigurationRevision<Settings> = try await it.update { (_: Settings?) in try attempt() }
    try await it.update { _ in try attempt() }
}

@available(*, deprecated)
func useConfigurationExpectation() {
    let it: Configuration<Settings>.Expectation = value()
    let _: [Configuration<Settings>.Expectation] = [.anything, .nothing, .version(value() as Int32), .version(1)]
    switch it {
    case .anything: break
    case .nothing: break
    case .version(let part):
        let _: Int32 = part
    }
}

@available(*, deprecated)
func useConfigurationUpdates() async throws {
    let it: Configuration<Settings>.Updates = value()
    let _: (ConfigurationRevision<Settings>).Type = Configuration<Settings>.Updates.Element.self
    let _: (ZooKeeperError).Type = Configuration<Settings>.Updates.Failure.self
    let _: Configuration<Settings>.Updates.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: ConfigurationRevision<Settings> = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useConfigurationUpdatesAsyncIterator() async throws {
    var it: Configuration<Settings>.Updates.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: ConfigurationRevision<Settings>? = try await it.next()
        let _: ConfigurationRevision<Settings>? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useConfigurationAcknowledgement() {
    let it: ConfigurationAcknowledgement = value()
    let _: String = it.subscriber
    let _: Int32 = it.version
    let _: Zxid = it.zxid
    let _: String? = it.refusal
}

@available(*, deprecated)
func useConfigurationDraft() async throws {
    var it: ConfigurationDraft = value()
    let _: [String: [UInt8]] = it.values
    it.values = value() as [String: [UInt8]]
    it.remove(value() as String)
    it.remove("a")
    try it.set(value() as String, to: value() as Settings)
    try it.set("a", to: value() as Settings)
}

@available(*, deprecated)
func useConfigurationOptions() async throws {
    var it = ConfigurationOptions<Settings>(historyLimit: value() as Int, backupFile: value() as String?) {
        (_: Settings) in try attempt()
    }
    it = ConfigurationOptions<Settings>(historyLimit: 1, backupFile: "a") { _ in try attempt() }
    it = ConfigurationOptions<Settings>()
    let _: Int = it.historyLimit
    it.historyLimit = value() as Int
    let _: String? = it.backupFile
    it.backupFile = value() as String?
    let _: (@Sendable (Settings) throws -> Void)? = it.validation
    it.validation = value() as (@Sendable (Settings) throws -> Void)?
}

@available(*, deprecated)
func useConfigurationRevision() {
    let it: ConfigurationRevision<Settings> = value()
    let _: Settings = it.value
    let _: Int32 = it.version
    let _: Zxid = it.zxid
    let _: Int64 = it.writtenMilliseconds
    let _: Int = it.skipped
    let _: Int = it.invalid
    let _: Bool = it.recreated
    let _: Bool = it.isFromBackup
}

@available(*, deprecated)
func useConfigurationSet() async throws {
    var count = 0
    var it = ConfigurationSet(
        value() as ZooKeeperClient, at: value() as String, keeping: value() as Int, acl: value() as [ACL])
    it = ConfigurationSet(value() as ZooKeeperClient, at: "a", keeping: 1, acl: .open)
    it = ConfigurationSet(value() as ZooKeeperClient, at: "a")
    let _: ConfigurationSet.Updates = it.updates
    do throws(ZooKeeperError) {
        let _: ConfigurationSnapshot? = try await it.current()
        try await it.rollBack(to: value() as Int)
        try await it.rollBack(to: 1)
        let _: [Int] = try await it.versions()
    } catch { let _: ZooKeeperError = error }
    let _: ConfigurationSnapshot = try await it.update { (_: inout ConfigurationDraft) in
        count += 1
        try attempt() as Void
    }
}

@available(*, deprecated)
func useConfigurationSetUpdates() async throws {
    let it: ConfigurationSet.Updates = value()
    let _: (ConfigurationSnapshot).Type = ConfigurationSet.Updates.Element.self
    let _: (ZooKeeperError).Type = ConfigurationSet.Updates.Failure.self
    let _: ConfigurationSet.Updates.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: ConfigurationSnapshot = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useConfigurationSetUpdatesAsyncIterator() async throws {
    var it: ConfigurationSet.Updates.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: ConfigurationSnapshot? = try await it.next()
        let _: ConfigurationSnapshot? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useConfigurationSnapshot() async throws {
    let it: ConfigurationSnapshot = value()
    let _: Int = it.number
    let _: Int32 = it.pointerVersion
    let _: Zxid = it.zxid
    let _: [String: [UInt8]] = it.values
    let _: Int = it.skipped
    let _: Settings? = try it.value(of: value() as String, as: value() as Settings.Type)
    let _: Settings? = try it.value(of: "a", as: value() as Settings.Type)
    let _: Settings? = try it.value(of: "a")
}

@available(*, deprecated)
func useInvalidConfiguration() {
    var it = InvalidConfiguration(value() as String)
    it = InvalidConfiguration("a")
    let _: String = it.description
}

@available(*, deprecated)
func useSettings() async throws {
    let it: Settings = value()
    let _: Settings = try Settings(configurationBytes: value() as [UInt8])
    let _: Settings = try Settings(configurationBytes: [1])
    let _: [UInt8] = try it.configurationBytes()
}

@available(*, deprecated)
func useString() async throws {
    let it: String = value()
    let _: String = try String(configurationBytes: value() as [UInt8])
    let _: String = try String(configurationBytes: [1])
    let _: [UInt8] = try it.configurationBytes()
    let _: String = try String(queueBytes: value() as [UInt8])
    let _: String = try String(queueBytes: [1])
    let _: [UInt8] = try it.queueBytes()
}

@available(*, deprecated)
func useArrayOfUInt8() async throws {
    let it: [UInt8] = value()
    let _: [UInt8] = try [UInt8](configurationBytes: value() as [UInt8])
    let _: [UInt8] = try [UInt8](configurationBytes: [1])
    let _: [UInt8] = try it.configurationBytes()
    let _: [UInt8] = try [UInt8](queueBytes: value() as [UInt8])
    let _: [UInt8] = try [UInt8](queueBytes: [1])
    let _: [UInt8] = try it.queueBytes()
}
