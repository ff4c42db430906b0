import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameNaming() {
    let _: [any AsyncIteratorProtocol.Type] = [ServiceDirectory<Labels>.Updates.AsyncIterator.self]
    let _: [any AsyncSequence.Type] = [ServiceDirectory<Labels>.Updates.self]
    let _: [any CaseIterable.Type] = [PickStrategy.self]
    let _: [any ConfigurationValue.Type] = [ServiceInstance<Labels>.self]
    let _: [any Decodable.Type] = [ServiceInstance<Labels>.self]
    let _: [any Encodable.Type] = [ServiceInstance<Labels>.self]
    let _: [any Equatable.Type] = [ServiceRegistration<Labels>.Ending.self]
    let _: [any Hashable.Type] = [PickStrategy.self, ServiceInstance<Labels>.self, WorkerSlots.Holder.self]
    let _: [any RawRepresentable.Type] = [PickStrategy.self]
    let _: [any Sendable.Type] = [
        PickStrategy.self, ServiceDirectory<Labels>.self, ServiceDirectory<Labels>.Updates.self,
        ServiceInstance<Labels>.self, ServicePicker<Labels>.self, ServiceRegistration<Labels>.self,
        ServiceRegistration<Labels>.Ending.self, Services<Labels>.self, WorkerSlot.self, WorkerSlots.self,
        WorkerSlots.Holder.self,
    ]
}

@available(*, deprecated)
func usePickStrategy() {
    let it: PickStrategy = value()
    let _: [PickStrategy] = [.roundRobin, .random, .sticky, .leastUsed]
    switch it {
    case .roundRobin: break
    case .random: break
    case .sticky: break
    case .leastUsed: break
    }
    let _: PickStrategy? = PickStrategy(rawValue: value() as String)
    let _: PickStrategy? = PickStrategy(rawValue: "a")
}

@available(*, deprecated)
func useServiceDirectory() async throws {
    let it: ServiceDirectory<Labels> = value()
    let _: [ServiceInstance<Labels>] = it.instances
    let _: CacheStatus = it.status
    let _: ServiceDirectory<Labels>.Updates = it.updates
    await it.close()
    do throws(ZooKeeperError) {
        try await it.ready(timeout: value() as Duration?)
        try await it.ready(timeout: .seconds(1))
        try await it.ready()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useServiceDirectoryUpdates() async throws {
    let it: ServiceDirectory<Labels>.Updates = value()
    let _: ([ServiceInstance<Labels>]).Type = ServiceDirectory<Labels>.Updates.Element.self
    let _: (ZooKeeperError).Type = ServiceDirectory<Labels>.Updates.Failure.self
    let _: ServiceDirectory<Labels>.Updates.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: [ServiceInstance<Labels>] = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useServiceDirectoryUpdatesAsyncIterator() async throws {
    var it: ServiceDirectory<Labels>.Updates.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: [ServiceInstance<Labels>]? = try await it.next()
        let _: [ServiceInstance<Labels>]? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useServiceInstance() async throws {
    var it = ServiceInstance<Labels>(
        service: value() as String, id: value() as String?, address: value() as String, port: value() as Int?,
        tlsPort: value() as Int?, metadata: value() as Labels?, registeredMilliseconds: value() as Int64,
        isEnabled: value() as Bool)
    it = ServiceInstance<Labels>(
        service: "a", id: "a", address: "a", port: 1, tlsPort: 1, metadata: value() as Labels?,
        registeredMilliseconds: 1, isEnabled: true)
    it = ServiceInstance<Labels>(service: "a", address: "a")
    let _: String = it.service
    it.service = value() as String
    let _: String = it.id
    it.id = value() as String
    let _: String = it.address
    it.address = value() as String
    let _: Int? = it.port
    it.port = value() as Int?
    let _: Int? = it.tlsPort
    it.tlsPort = value() as Int?
    let _: Labels? = it.metadata
    it.metadata = value() as Labels?
    let _: Int64 = it.registeredMilliseconds
    it.registeredMilliseconds = value() as Int64
    let _: Bool = it.isEnabled
    it.isEnabled = value() as Bool
    let _: ServiceInstance<Labels> = try ServiceInstance<Labels>(from: value() as any Decoder)
    try it.encode(to: value() as any Encoder)
}

@available(*, deprecated)
func useServicePicker() async throws {
    var count = 0
    var it = ServicePicker<Labels>(
        value() as ServiceDirectory<Labels>, value() as PickStrategy, penalty: value() as Duration)
    it = ServicePicker<Labels>(value() as ServiceDirectory<Labels>, .roundRobin, penalty: .seconds(1))
    it = ServicePicker<Labels>(value() as ServiceDirectory<Labels>)
    let _: ServiceInstance<Labels>? = it.pick()
    it.avoid(value() as String, for: value() as Duration)
    it.avoid("a", for: .seconds(1))
    let _: Int = try await it.withInstance { (_: ServiceInstance<Labels>) in
        count += 1
        return try await later()
    }
    let _: Int = try await it.withInstance { _ in
        count += 1
        return try await later()
    }
}

@available(*, deprecated)
func useServiceRegistration() async throws {
    let it: ServiceRegistration<Labels> = value()
    let _: String = it.path
    let _: ServiceInstance<Labels> = it.instance
    let _: Bool = it.isRegistered
    await it.release()
    do throws(CancellationError) {
        let _: ServiceRegistration<Labels>.Ending = try await it.ended()
    } catch { let _: CancellationError = error }
    try await it.update { (_: inout ServiceInstance<Labels>) in value() }
}

@available(*, deprecated)
func useServiceRegistrationEnding() {
    let it: ServiceRegistration<Labels>.Ending = value()
    let _: [ServiceRegistration<Labels>.Ending] = [.released, .replaced, .failed(value() as ZooKeeperError)]
    switch it {
    case .released: break
    case .replaced: break
    case .failed(let part):
        let _: ZooKeeperError = part
    }
}

@available(*, deprecated)
func useServices() async throws {
    var it = Services<Labels>(value() as ZooKeeperClient, at: value() as String, acl: value() as [ACL])
    it = Services<Labels>(value() as ZooKeeperClient, at: "a", acl: .open)
    it = Services<Labels>(value() as ZooKeeperClient, at: "a")
    let _: ServiceDirectory<Labels> = it.directory(of: value() as String, limits: value() as CacheLimits)
    let _: ServiceDirectory<Labels> = it.directory(of: "a", limits: value() as CacheLimits)
    let _: ServiceDirectory<Labels> = it.directory(of: "a")
    let _: ServiceRegistration<Labels> = try await it.register(
        value() as ServiceInstance<Labels>, timeout: value() as Duration?)
    let _: ServiceRegistration<Labels> = try await it.register(value() as ServiceInstance<Labels>, timeout: .seconds(1))
    let _: ServiceRegistration<Labels> = try await it.register(value() as ServiceInstance<Labels>)
    let _: Int = try await it.withRegistration(value() as ServiceInstance<Labels>, timeout: value() as Duration?) {
        (_: ServiceRegistration<Labels>) in try await later()
    }
    let _: Int = try await it.withRegistration(value() as ServiceInstance<Labels>, timeout: .seconds(1)) { _ in
        try await later()
    }
    let _: Int = try await it.withRegistration(value() as ServiceInstance<Labels>) { _ in try await later() }
    do throws(ZooKeeperError) {
        let _: [String] = try await it.names()
        let _: [ServiceInstance<Labels>] = try await it.instances(of: value() as String)
        let _: [ServiceInstance<Labels>] = try await it.instances(of: "a")
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useWorkerSlot() async throws {
    let it: WorkerSlot = value()
    let _: Int = it.number
    let _: FencingToken = it.token
    let _: String = it.path
    let _: ContinuousClock.Instant = it.validUntil
    let _: Bool = it.isHeld
    let _: HoldLoss? = it.loss
    await it.release()
    do throws(CancellationError) {
        let _: HoldLoss? = try await it.lost()
    } catch { let _: CancellationError = error }
    do throws(ZooKeeperError) {
        let _: [OperationResult] = try await it.guarded(value() as [Operation])
        try await it.guarded([.delete("/a")])
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useWorkerSlots() async throws {
    var it = WorkerSlots(
        value() as ZooKeeperClient, at: value() as String, count: value() as Int, identity: value() as String,
        acl: value() as [ACL])
    it = WorkerSlots(value() as ZooKeeperClient, at: "a", count: 1, identity: "a", acl: .open)
    it = WorkerSlots(value() as ZooKeeperClient, at: "a", count: 1)
    let _: Int = try await it.withSlot(timeout: value() as Duration?) { (_: WorkerSlot) in try await later() }
    let _: Int = try await it.withSlot(timeout: .seconds(1)) { _ in try await later() }
    let _: Int = try await it.withSlot { _ in try await later() }
    do throws(ZooKeeperError) {
        let _: WorkerSlot = try await it.acquire(timeout: value() as Duration?)
        let _: WorkerSlot = try await it.acquire(timeout: .seconds(1))
        let _: WorkerSlot = try await it.acquire()
        let _: WorkerSlot? = try await it.tryAcquire()
        let _: [WorkerSlots.Holder] = try await it.holders()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useWorkerSlotsHolder() {
    let it: WorkerSlots.Holder = value()
    let _: Int = it.number
    let _: String = it.identity
    let _: SessionID = it.session
    let _: Int64 = it.sinceMilliseconds
    let _: FencingToken = it.token
}
