import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameCounters() {
    let _: [any Hashable.Type] = [SharedCounter.Change.self]
    let _: [any Sendable.Type] = [SharedCounter.self, SharedCounter.Change.self, SharedValue<Settings>.self]
}

@available(*, deprecated)
func useSharedCounter() async throws {
    var it = SharedCounter(value() as ZooKeeperClient, at: value() as String, acl: value() as [ACL])
    it = SharedCounter(value() as ZooKeeperClient, at: "a", acl: .open)
    it = SharedCounter(value() as ZooKeeperClient, at: "a")
    let _: Configuration<Int64>.Updates = it.updates
    do throws(ZooKeeperError) {
        let _: Int64 = try await it.get()
        let _: SharedCounter.Change = try await it.add(value() as Int64, timeout: value() as Duration?)
        try await it.add(1, timeout: .seconds(1))
        try await it.add(1)
        let _: Bool = try await it.compareAndSet(value() as Int64, to: value() as Int64, timeout: value() as Duration?)
        let _: Bool = try await it.compareAndSet(1, to: 1, timeout: .seconds(1))
        let _: Bool = try await it.compareAndSet(1, to: 1)
        try await it.set(value() as Int64, timeout: value() as Duration?)
        try await it.set(1, timeout: .seconds(1))
        try await it.set(1)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useSharedCounterChange() {
    let it: SharedCounter.Change = value()
    let _: Int64 = it.before
    let _: Int64 = it.after
}

@available(*, deprecated)
func useSharedValue() async throws {
    var it = SharedValue<Settings>(value() as ZooKeeperClient, at: value() as String, acl: value() as [ACL])
    it = SharedValue<Settings>(value() as ZooKeeperClient, at: "a", acl: .open)
    it = SharedValue<Settings>(value() as ZooKeeperClient, at: "a")
    let _: ConfigurationRevision<Settings>? = it.lastKnown
    let _: Configuration<Settings>.Updates = it.updates
    let _: ConfigurationRevision<Settings>? = try await it.get()
    let _: Bool = try await it.seed(value() as Settings)
    let _: ConfigurationRevision<Settings> = try await it.set(value() as Settings)
    let _: ConfigurationRevision<Settings>? = try await it.compareAndSet(
        value() as Settings, expecting: value() as Int32)
    try await it.compareAndSet(value() as Settings, expecting: 1)
    let _: ConfigurationRevision<Settings> = try await it.update { (_: Settings?) in try attempt() }
    try await it.update { _ in try attempt() }
}

@available(*, deprecated)
func useInt64() async throws {
    let it: Int64 = value()
    let _: Int64 = try Int64(configurationBytes: value() as [UInt8])
    let _: Int64 = try Int64(configurationBytes: [1])
    let _: [UInt8] = try it.configurationBytes()
}

@available(*, deprecated)
func useInt32() async throws {
    let it: Int32 = value()
    let _: Int32 = try Int32(configurationBytes: value() as [UInt8])
    let _: Int32 = try Int32(configurationBytes: [1])
    let _: [UInt8] = try it.configurationBytes()
}
