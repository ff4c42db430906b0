import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameAddedQueues() {
    let _: [any Hashable.Type] = [RetryPauses.self]
    let _: [any Sendable.Type] = [RetryPauses.self]
}

@available(*, deprecated)
func useDelayQueueAdditions() async {
    _ = DelayQueue<Job>(
        value() as any SessionSource, at: value() as String, limit: value() as Int?, deliveries: value() as Int?,
        identity: value() as String, acl: value() as [ACL])
    _ = DelayQueue<Job>(value() as EnsembleClient, at: "a", limit: 1, deliveries: 1, identity: "a", acl: .clientDefault)
    _ = DelayQueue<Job>(value() as EnsembleClient, at: "a")
    let it: DelayQueue<Job> = value()
    do throws(ZooKeeperError) {
        try await it.consume(
            concurrency: value() as Int, pauses: value() as RetryPauses,
            onFailure: { (_: QueueDelivery<Job>, _: any Error) in value() },
            { (_: QueueDelivery<Job>) in try await later() })
        try await it.consume(concurrency: 1, pauses: .none, onFailure: { _, _ in value() }, { _ in try await later() })
        try await it.consume { _ in try await later() }
        let _: Int = try await it.retryDeadLetters(limit: value() as Int?)
        try await it.retryDeadLetters(limit: 1)
        try await it.retryDeadLetters()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useDistributedQueueAdditions() async {
    _ = DistributedQueue<Job>(
        value() as any SessionSource, at: value() as String, limit: value() as Int?, deliveries: value() as Int?,
        layout: value() as QueueLayout, identity: value() as String, acl: value() as [ACL])
    _ = DistributedQueue<Job>(
        value() as EnsembleClient, at: "a", limit: 1, deliveries: 1, layout: .zooKeeper, identity: "a",
        acl: .clientDefault)
    _ = DistributedQueue<Job>(value() as EnsembleClient, at: "a")
    let it: DistributedQueue<Job> = value()
    do throws(ZooKeeperError) {
        try await it.consume(
            concurrency: value() as Int, pauses: value() as RetryPauses,
            onFailure: { (_: QueueDelivery<Job>, _: any Error) in value() },
            { (_: QueueDelivery<Job>) in try await later() })
        try await it.consume(concurrency: 1, pauses: .none, onFailure: { _, _ in value() }, { _ in try await later() })
        try await it.consume { _ in try await later() }
        let _: Int = try await it.retryDeadLetters(limit: value() as Int?)
        try await it.retryDeadLetters(limit: 1)
        try await it.retryDeadLetters()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func usePriorityQueueAdditions() async {
    _ = PriorityQueue<Job>(
        value() as any SessionSource, at: value() as String, limit: value() as Int?, deliveries: value() as Int?,
        layout: value() as QueueLayout, identity: value() as String, acl: value() as [ACL])
    _ = PriorityQueue<Job>(
        value() as EnsembleClient, at: "a", limit: 1, deliveries: 1, layout: .zooKeeper, identity: "a",
        acl: .clientDefault)
    _ = PriorityQueue<Job>(value() as EnsembleClient, at: "a")
    let it: PriorityQueue<Job> = value()
    do throws(ZooKeeperError) {
        try await it.consume(
            concurrency: value() as Int, pauses: value() as RetryPauses,
            onFailure: { (_: QueueDelivery<Job>, _: any Error) in value() },
            { (_: QueueDelivery<Job>) in try await later() })
        try await it.consume(concurrency: 1, pauses: .none, onFailure: { _, _ in value() }, { _ in try await later() })
        try await it.consume { _ in try await later() }
        let _: Int = try await it.retryDeadLetters(priority: value() as Int32, limit: value() as Int?)
        try await it.retryDeadLetters(priority: 1, limit: 1)
        try await it.retryDeadLetters(priority: 1)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useQueueDeliveryAdditions() async {
    let it: QueueDelivery<Job> = value()
    do throws(ZooKeeperError) {
        try await it.giveBack(after: value() as Duration)
        try await it.giveBack(after: .seconds(1))
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useRetryPauses() {
    _ = RetryPauses(first: value() as Duration, longest: value() as Duration)
    _ = RetryPauses(first: .seconds(1), longest: .seconds(1))
    _ = RetryPauses()
    var it: RetryPauses = value()
    let _: Duration = it.first
    it.first = value() as Duration
    let _: Duration = it.longest
    it.longest = value() as Duration
    let _: [RetryPauses] = [.none]
}
