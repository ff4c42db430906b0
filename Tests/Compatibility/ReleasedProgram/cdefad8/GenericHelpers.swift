import Recipes

// What programs write around the generic types. These know of a type parameter only what the release asked of it, and
// extensions use the parameter's name.

@available(*, deprecated)
func useAnyItem<Item: QueueItem>(_ item: Item, client: any SessionSource) async throws {
    let body: @Sendable (QueueDelivery<Item>) async throws -> Void = value()
    let queue = DistributedQueue<Item>(client, at: "a")
    try await queue.put(item)
    try await queue.put(contentsOf: [item])
    let _: Item = try await queue.take()
    try await queue.consume(body)
    let delayed = DelayQueue<Item>(client, at: "a")
    try await delayed.put(item, after: .seconds(1))
    let _: Item? = try await delayed.tryTake()
    try await delayed.consume(body)
    let ranked = PriorityQueue<Item>(client, at: "a")
    try await ranked.put(item, priority: 1)
    let _: Item = try await ranked.receive().item
    try await ranked.consume(body)
    let _: AgreementDecision = try await Agreement<Item>(client, at: "a").propose(item, id: "a", to: ["a"])
    let _: Item = try Item(queueBytes: item.queueBytes())
}

@available(*, deprecated)
func useAnyValue<Value: ConfigurationValue>(_ first: Value, client: any SessionSource) async throws {
    let options = ConfigurationOptions<Value>(historyLimit: 1)
    let configuration = SharedConfiguration(client, at: "a", options: options)
    let _: ConfigurationRevision<Value> = try await configuration.publish(first, expecting: .nothing)
    let _: Value? = try await configuration.current(consistency: .latest)?.value
    for try await revision in configuration.updates { let _: Value = revision.value }
    let shared = SharedValue<Value>(client, at: "a")
    try await shared.update { $0 ?? first }
    let _: SharedConfiguration<Value>.Updates = shared.updates
    var draft: ConfigurationDraft = value()
    try draft.set("a", to: first)
    let _: Value = try Value(configurationBytes: first.configurationBytes())
}

@available(*, deprecated)
func useAnyMetadata<Metadata: Codable & Sendable>(_ instance: ServiceInstance<Metadata>) async throws {
    let services = Services<Metadata>(value() as any SessionSource, at: "a")
    let _: [ServiceInstance<Metadata>] = try await services.instances(of: "a")
    try await services.withRegistration(instance) { (_: ServiceRegistration<Metadata>) in }
}

@available(*, deprecated)
func useAnyChange<Value: Sendable>(_ content: Value) -> ProposedChange<Value> {
    ProposedChange(id: "a", value: content, token: value())
}

/// Hands a body on, as a program's own scope does.
@available(*, deprecated)
func useAnyResult<Result: Sendable>(_ body: @escaping @Sendable (LockGrant) async throws -> Result) async throws {
    let _: Result = try await (value() as DistributedLock).withLock(body)
    let _: Result? = try await (value() as DistributedLock).tryWithLock(body)
    let _: Result = try await (value() as DistributedSemaphore).withLease { try await body($0) }
}

@available(*, deprecated)
extension Agreement { fileprivate var own: Change { value() } }
@available(*, deprecated)
extension ProposedChange { fileprivate var own: Value { value } }
@available(*, deprecated)
extension DistributedQueue { fileprivate var own: Item { value() } }
@available(*, deprecated)
extension DelayQueue { fileprivate var own: Item { value() } }
@available(*, deprecated)
extension PriorityQueue { fileprivate var own: Item { value() } }
@available(*, deprecated)
extension QueueDelivery { fileprivate var own: Item { item } }
@available(*, deprecated)
extension SharedConfiguration { fileprivate var own: Value? { lastKnownGood?.value } }
@available(*, deprecated)
extension SharedValue { fileprivate var own: Value? { lastKnown?.value } }
@available(*, deprecated)
extension Services { fileprivate var own: Metadata { value() } }
