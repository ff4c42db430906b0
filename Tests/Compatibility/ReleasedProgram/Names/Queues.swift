import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameQueues() {
    let _: [any CaseIterable.Type] = [QueueLayout.self]
    let _: [any CustomStringConvertible.Type] = [InvalidQueueItem.self]
    let _: [any Error.Type] = [InvalidQueueItem.self]
    let _: [any Hashable.Type] = [InvalidQueueItem.self, QueueEntry.self, QueueLayout.self]
    let _: [any Sendable.Type] = [
        DelayQueue<Job>.self, DistributedQueue<Job>.self, InvalidQueueItem.self, PriorityQueue<Job>.self,
        QueueDelivery<Job>.self, QueueEntry.self, QueueLayout.self,
    ]
}

@available(*, deprecated)
func useDelayQueue() async throws {
    var it = DelayQueue<Job>(
        value() as ZooKeeperClient, at: value() as String, limit: value() as Int?, deliveries: value() as Int?,
        identity: value() as String, acl: value() as [ACL])
    it = DelayQueue<Job>(value() as ZooKeeperClient, at: "a", limit: 1, deliveries: 1, identity: "a", acl: .open)
    it = DelayQueue<Job>(value() as ZooKeeperClient, at: "a")
    let _: DistributedQueue<[UInt8]> = it.deadLetters
    try await it.put(value() as Job, after: value() as Duration, timeout: value() as Duration?)
    try await it.put(value() as Job, after: .seconds(1), timeout: .seconds(1))
    try await it.put(value() as Job, after: .seconds(1))
    try await it.put(value() as Job, dueMilliseconds: value() as Int64, timeout: value() as Duration?)
    try await it.put(value() as Job, dueMilliseconds: 1, timeout: .seconds(1))
    try await it.put(value() as Job, dueMilliseconds: 1)
    do throws(ZooKeeperError) {
        let _: Job = try await it.take(timeout: value() as Duration?)
        let _: Job = try await it.take(timeout: .seconds(1))
        let _: Job = try await it.take()
        let _: Job? = try await it.tryTake()
        try await it.consume(
            concurrency: value() as Int, onFailure: { (_: QueueDelivery<Job>, _: any Error) in value() },
            { (_: QueueDelivery<Job>) in try await later() })
        try await it.consume(concurrency: 1, onFailure: { _, _ in value() }, { _ in try await later() })
        try await it.consume { _ in try await later() }
        let _: QueueDelivery<Job> = try await it.receive(timeout: value() as Duration?)
        let _: QueueDelivery<Job> = try await it.receive(timeout: .seconds(1))
        let _: QueueDelivery<Job> = try await it.receive()
        let _: QueueDelivery<Job>? = try await it.tryReceive()
        let _: Int = try await it.count()
        let _: [QueueEntry] = try await it.list(limit: value() as Int)
        let _: [QueueEntry] = try await it.list(limit: 1)
        let _: [QueueEntry] = try await it.list()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useDistributedQueue() async throws {
    var it = DistributedQueue<Job>(
        value() as ZooKeeperClient, at: value() as String, limit: value() as Int?, deliveries: value() as Int?,
        layout: value() as QueueLayout, identity: value() as String, acl: value() as [ACL])
    it = DistributedQueue<Job>(
        value() as ZooKeeperClient, at: "a", limit: 1, deliveries: 1, layout: .zooKeeper, identity: "a", acl: .open)
    it = DistributedQueue<Job>(value() as ZooKeeperClient, at: "a")
    let _: DistributedQueue<[UInt8]> = it.deadLetters
    try await it.put(value() as Job, timeout: value() as Duration?)
    try await it.put(value() as Job, timeout: .seconds(1))
    try await it.put(value() as Job)
    try await it.put(contentsOf: value() as [Job], timeout: value() as Duration?)
    try await it.put(contentsOf: value() as [Job], timeout: .seconds(1))
    try await it.put(contentsOf: value() as [Job])
    let _: Bool = try await it.tryPut(value() as Job)
    do throws(ZooKeeperError) {
        let _: Job = try await it.take(timeout: value() as Duration?)
        let _: Job = try await it.take(timeout: .seconds(1))
        let _: Job = try await it.take()
        let _: [Job] = try await it.take(upTo: value() as Int, timeout: value() as Duration?)
        let _: [Job] = try await it.take(upTo: 1, timeout: .seconds(1))
        let _: [Job] = try await it.take(upTo: 1)
        let _: Job? = try await it.tryTake()
        try await it.consume(
            concurrency: value() as Int, onFailure: { (_: QueueDelivery<Job>, _: any Error) in value() },
            { (_: QueueDelivery<Job>) in try await later() })
        try await it.consume(concurrency: 1, onFailure: { _, _ in value() }, { _ in try await later() })
        try await it.consume { _ in try await later() }
        let _: QueueDelivery<Job> = try await it.receive(timeout: value() as Duration?)
        let _: QueueDelivery<Job> = try await it.receive(timeout: .seconds(1))
        let _: QueueDelivery<Job> = try await it.receive()
        let _: QueueDelivery<Job>? = try await it.tryReceive()
        let _: Int = try await it.count()
        let _: [QueueEntry] = try await it.list(limit: value() as Int)
        let _: [QueueEntry] = try await it.list(limit: 1)
        let _: [QueueEntry] = try await it.list()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useInvalidQueueItem() {
    var it = InvalidQueueItem(value() as String)
    it = InvalidQueueItem("a")
    let _: String = it.description
}

@available(*, deprecated)
func usePriorityQueue() async throws {
    var it = PriorityQueue<Job>(
        value() as ZooKeeperClient, at: value() as String, limit: value() as Int?, deliveries: value() as Int?,
        layout: value() as QueueLayout, identity: value() as String, acl: value() as [ACL])
    it = PriorityQueue<Job>(
        value() as ZooKeeperClient, at: "a", limit: 1, deliveries: 1, layout: .zooKeeper, identity: "a", acl: .open)
    it = PriorityQueue<Job>(value() as ZooKeeperClient, at: "a")
    let _: DistributedQueue<[UInt8]> = it.deadLetters
    try await it.put(value() as Job, priority: value() as Int32, timeout: value() as Duration?)
    try await it.put(value() as Job, priority: 1, timeout: .seconds(1))
    try await it.put(value() as Job, priority: 1)
    try await it.put(contentsOf: value() as [Job], priority: value() as Int32, timeout: value() as Duration?)
    try await it.put(contentsOf: value() as [Job], priority: 1, timeout: .seconds(1))
    try await it.put(contentsOf: value() as [Job], priority: 1)
    let _: Bool = try await it.tryPut(value() as Job, priority: value() as Int32)
    let _: Bool = try await it.tryPut(value() as Job, priority: 1)
    do throws(ZooKeeperError) {
        let _: Job = try await it.take(timeout: value() as Duration?)
        let _: Job = try await it.take(timeout: .seconds(1))
        let _: Job = try await it.take()
        let _: Job? = try await it.tryTake()
        try await it.consume(
            concurrency: value() as Int, onFailure: { (_: QueueDelivery<Job>, _: any Error) in value() },
            { (_: QueueDelivery<Job>) in try await later() })
        try await it.consume(concurrency: 1, onFailure: { _, _ in value() }, { _ in try await later() })
        try await it.consume { _ in try await later() }
        let _: QueueDelivery<Job> = try await it.receive(timeout: value() as Duration?)
        let _: QueueDelivery<Job> = try await it.receive(timeout: .seconds(1))
        let _: QueueDelivery<Job> = try await it.receive()
        let _: QueueDelivery<Job>? = try await it.tryReceive()
        let _: Int = try await it.count()
        let _: [QueueEntry] = try await it.list(limit: value() as Int)
        let _: [QueueEntry] = try await it.list(limit: 1)
        let _: [QueueEntry] = try await it.list()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useQueueDelivery() async throws {
    let it: QueueDelivery<Job> = value()
    let _: Job = it.item
    let _: String = it.name
    let _: Int = it.count
    let _: FencingToken = it.token
    let _: Bool = it.isHeld
    do throws(CancellationError) {
        let _: HoldLoss? = try await it.lost()
    } catch { let _: CancellationError = error }
    do throws(ZooKeeperError) {
        try await it.finish()
        try await it.giveBack()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useQueueEntry() async throws {
    let it: QueueEntry = value()
    let _: String = it.name
    let _: [UInt8] = it.bytes
    let _: Int = it.deliveries
    let _: Int64 = it.sinceMilliseconds
    let _: Int64? = it.rank
    let _: String? = it.consumer
}

@available(*, deprecated)
func useQueueLayout() {
    let it: QueueLayout = value()
    let _: [QueueLayout] = [.zooKeeper, .curator, .kazoo]
    switch it {
    case .zooKeeper: break
    case .curator: break
    case .kazoo: break
    }
}

@available(*, deprecated)
func useJob() async throws {
    let it: Job = value()
    let _: Job = try Job(queueBytes: value() as [UInt8])
    let _: Job = try Job(queueBytes: [1])
    let _: [UInt8] = try it.queueBytes()
}
