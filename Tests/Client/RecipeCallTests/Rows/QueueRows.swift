import Foundation
import Recipes

private protocol AnyQueue: SharedQueue<String>, Sendable {
    func add(_ item: String) async throws
}

extension DistributedQueue<String>: AnyQueue {
    fileprivate func add(_ item: String) async throws { try await put(item) }
}

extension PriorityQueue<String>: AnyQueue {
    fileprivate func add(_ item: String) async throws { try await put(item, priority: 1) }
}

extension DelayQueue<String>: AnyQueue {
    fileprivate func add(_ item: String) async throws { try await put(item, after: .zero) }
}

/// A queue that is to block a put has room for one item. The peer's has no limit, so that it never waits.
private func limit(_ stage: Stage) -> Int? { stage.isBlocked && stage !== stage.peer ? 1 : nil }

extension Subject where Value: AnyQueue {
    fileprivate var filled: Arrangement { { try await self($0).add("given") } }

    /// The item of ``filled`` has left the queue.
    private var emptied: WorkRecord { .shown { try await self($0).count() == 0 } }

    fileprivate var buried: Arrangement { { try await self($0).deadLetters.put(Array("dead".utf8)) } }

    /// A row of a call that puts the item "mine".
    fileprivate func putting(
        _ member: String, _ conduct: Conduct = .timedWrite,
        _ call: @escaping @Sendable (Value, Stage) async throws -> Void
    ) {
        row(
            member, conduct, given: { if $0.isBlocked { _ = try await self($0).tryTake() } },
            blocked: conduct.outage.isAtOnce ? nil : filled,
            effect: {
                try await self($0).list(limit: 10).count { $0.bytes.reversed().starts(with: "mine".utf8.reversed()) }
            },
            call)
    }

    fileprivate func addCommonRows() { inherited(from: "SharedQueue").addRows() }

    private func addRows() {
        row("take(upTo:timeout:)", .timedWrite, given: filled, blocked: absent) {
            try await check($0.take(upTo: 5, timeout: $1.timeout).first == "given")
        }
        row("take(timeout:)", .timedWrite, given: filled, blocked: absent) {
            try await check($0.take(timeout: $1.timeout) == "given")
        }
        row("tryTake()", .attempt, given: filled) { queue, _ in try await check(queue.tryTake() == "given") }
        row("receive(timeout:)", .wait, given: filled, blocked: absent) {
            try await $0.receive(timeout: $1.timeout).finish()
        }
        row("tryReceive()", .attempt, given: filled) { queue, _ in try await required(queue.tryReceive()).finish() }
        row(
            "consume(pauses:onFailure:until:_:)", .wait, body: .runsAgain, records: emptied, given: filled,
            blocked: absent
        ) { queue, s in
            try await s.gracefully { end, work in
                try await queue.consume(pauses: .init(), onFailure: nil, until: end) { _ in try await work() }
            }
        }
        row(
            "consume(concurrency:pauses:onFailure:until:_:), without an end", .wait, body: .runsAgain, records: emptied,
            given: filled,
            blocked: absent
        ) {
            queue, s in
            try await s.untilWorked { work in
                try await queue.consume(concurrency: 1, pauses: .init(), onFailure: nil) { _ in try await work() }
            }
        }
        row(
            "consume(concurrency:pauses:onFailure:until:_:)", .wait, body: .runsAgain, records: emptied, given: filled,
            blocked: absent
        ) {
            queue, s in
            try await s.gracefully { end, work in
                try await queue.consume(concurrency: 1, pauses: .init(), onFailure: nil, until: end) { _ in
                    try await work()
                }
            }
        }
        row("count()", .read, given: filled) { queue, _ in try await check(queue.count() > 0) }
        row("list(limit:)", .read, given: filled) { queue, _ in try await check(queue.list(limit: 1).count == 1) }
    }
}

func addQueues(to table: Table) {
    var tryPut = Conduct.attempt
    // How a put says that its outcome is unknown.
    tryPut.inFlight = .fails(.connectionLoss, .sessionExpired, .operationTimeout)

    let plain = table.recipe("DistributedQueue") {
        DistributedQueue<String>($0.client, at: $0.path, limit: limit($0))
    }
    plain.addCommonRows()
    plain.putting("put(_:timeout:)") { try await $0.put("mine", timeout: $1.timeout) }
    plain.putting("put(contentsOf:timeout:)") { try await $0.put(contentsOf: ["mine"], timeout: $1.timeout) }
    plain.putting("tryPut(_:)", tryPut) { queue, _ in try await check(queue.tryPut("mine")) }
    plain.row("retryDeadLetters(limit:)", .write, given: plain.buried) { queue, _ in
        try await check(queue.retryDeadLetters() > 0)
    }

    let urgent = table.recipe("PriorityQueue") {
        PriorityQueue<String>($0.client, at: $0.path, limit: limit($0))
    }
    urgent.addCommonRows()
    urgent.putting("put(_:priority:timeout:)") { try await $0.put("mine", priority: 1, timeout: $1.timeout) }
    urgent.putting("put(contentsOf:priority:timeout:)") {
        try await $0.put(contentsOf: ["mine"], priority: 1, timeout: $1.timeout)
    }
    urgent.putting("tryPut(_:priority:)", tryPut) { queue, _ in try await check(queue.tryPut("mine", priority: 1)) }
    urgent.row("retryDeadLetters(priority:limit:)", .write, given: urgent.buried) { queue, _ in
        try await check(queue.retryDeadLetters(priority: 1) > 0)
    }

    let delayed = table.recipe("DelayQueue") {
        DelayQueue<String>($0.client, at: $0.path, limit: limit($0))
    }
    delayed.addCommonRows()
    delayed.putting("put(_:after:timeout:)") { try await $0.put("mine", after: .zero, timeout: $1.timeout) }
    delayed.putting("put(contentsOf:after:timeout:)") {
        try await $0.put(contentsOf: ["mine"], after: .zero, timeout: $1.timeout)
    }
    delayed.putting("put(_:due:timeout:)") { try await $0.put("mine", due: .distantPast, timeout: $1.timeout) }
    delayed.row("retryDeadLetters(limit:)", .write, given: delayed.buried) { queue, _ in
        try await check(queue.retryDeadLetters() > 0)
    }

    let delivery = table.handle("QueueDelivery") { s in
        try await plain.filled(s.peer)
        return try await plain(s).receive()
    }
    delivery.row("finish()", .settlement) { delivery, _ in try await delivery.finish() }
    delivery.row("giveBack()", .settlement) { delivery, _ in try await delivery.giveBack() }
    delivery.row("giveBack(after:)", .settlement) { delivery, _ in try await delivery.giveBack(after: .seconds(1)) }
    delivery.row("lost()", .wait) {
        if $1.isCalm { try await $0.finish() }
        try await check(($0.lost() == nil) == $1.isCalm)
    }
}
