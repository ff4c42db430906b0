import Recipes

private let ignore: @Sendable (QueuePosition) -> Void = { _ in }

func addLocks(to table: Table) {
    for order in [DistributedLock.Order.fair, .firstCome] {
        let lock = table.recipe("DistributedLock", "\(order)") { DistributedLock($0.client, at: $0.path, order: order) }
        let held = rival { s in try await lock(s).withLock { _ in try await s.work() } }
        lock.row("withLock(timeout:onPosition:_:)", .wait, body: .losesHold, records: .nothing, blocked: held) {
            lock, s in
            try await lock.withLock(timeout: s.timeout) { _ in try await s.work() }
        }
        lock.row("tryWithLock(_:)", .attempt, body: .losesHold, records: .nothing) { lock, s in
            try await required(lock.tryWithLock { _ in try await s.work() })
        }
        lock.row("acquire(timeout:onPosition:)", .wait, blocked: held) {
            try await $0.acquire(timeout: $1.timeout).release()
        }
        lock.row("tryAcquire()", .attempt) { lock, _ in try await required(lock.tryAcquire()).release() }
        lock.row("contenders(limit:)", .read, given: held) { lock, _ in try await check(lock.contenders().count == 1) }
        lock.row("requestRevocation(of:)", .write, given: held) {
            try await check($0.requestRevocation(of: required(lock($1.peer).contenders().first)))
        }
    }
    let held = rival { s in try await DistributedLock(s.client, at: s.path).withLock { _ in try await s.work() } }

    let contenders = table.recipe("Contenders") { Contenders($0.client, at: $0.path) }
    contenders.row("list(limit:)", .read, given: held) { all, _ in try await check(all.list().count == 1) }
    contenders.row("requestRevocation(of:)", .write, given: held) {
        try await check($0.requestRevocation(of: required(contenders($1.peer).list().first)))
    }

    let sequencer = table.recipe("Sequencer") { try await DistributedLock($0.peer.client, at: $0.path).acquire() }
    sequencer.row("isValid(using:)", .read) { try await check($0.sequencer.isValid(using: $1.client)) }

    let multi = table.recipe("MultiLock") { MultiLock($0.client, at: [$0.path + "-too", $0.path]) }
    multi.row("withLock(timeout:onPosition:_:)", .wait, body: .losesHold, records: .nothing, blocked: held) {
        multi, s in
        try await multi.withLock(timeout: s.timeout) { _ in try await s.work() }
    }
    multi.row("tryWithLock(_:)", .attempt, body: .losesHold, records: .nothing) { multi, s in
        try await required(multi.tryWithLock { _ in try await s.work() })
    }
    multi.row("acquire(timeout:onPosition:)", .wait, blocked: held) {
        try await $0.acquire(timeout: $1.timeout).release()
    }
    multi.row(
        "withLock(timeout:onPosition:_:), with positions", .wait, body: .losesHold, records: .nothing, blocked: held
    ) {
        multi, s in
        try await multi.withLock(timeout: s.timeout, onPosition: ignore) { _ in try await s.work() }
    }
    multi.row("acquire(timeout:onPosition:), with positions", .wait, blocked: held) {
        try await $0.acquire(timeout: $1.timeout, onPosition: ignore).release()
    }
    multi.row("tryAcquire()", .attempt) { multi, _ in try await required(multi.tryAcquire()).release() }

    addReadWriteLocks(to: table)
    addSemaphores(to: table)
}

private func addReadWriteLocks(to table: Table) {
    let lock = table.recipe("ReadWriteLock") { ReadWriteLock($0.client, at: $0.path) }
    let written = rival { s in try await lock(s).withWriteLock { _ in try await s.work() } }
    let read = rival { s in try await lock(s).withReadLock { _ in try await s.work() } }
    lock.row("withReadLock(timeout:onPosition:_:)", .wait, body: .losesHold, records: .nothing, blocked: written) {
        lock, s in
        try await lock.withReadLock(timeout: s.timeout) { _ in try await s.work() }
    }
    lock.row("withWriteLock(timeout:onPosition:_:)", .wait, body: .losesHold, records: .nothing, blocked: read) {
        lock, s in
        try await lock.withWriteLock(timeout: s.timeout) { _ in try await s.work() }
    }
    lock.row(
        "withUpgradableReadLock(timeout:onPosition:_:)", .wait, body: .losesHold, records: .nothing, blocked: written
    ) {
        lock, s in
        try await lock.withUpgradableReadLock(timeout: s.timeout) { _ in try await s.work() }
    }
    lock.row("acquireRead(timeout:onPosition:)", .wait, blocked: written) {
        try await $0.acquireRead(timeout: $1.timeout).release()
    }
    lock.row("acquireWrite(timeout:onPosition:)", .wait, blocked: read) {
        try await $0.acquireWrite(timeout: $1.timeout).release()
    }
    lock.row("acquireUpgradableRead(timeout:onPosition:)", .wait, blocked: written) {
        try await $0.acquireUpgradableRead(timeout: $1.timeout).release()
    }
    lock.row(
        "withReadLock(timeout:onPosition:_:), with positions", .wait, body: .losesHold, records: .nothing,
        blocked: written
    ) {
        lock, s in
        try await lock.withReadLock(timeout: s.timeout, onPosition: ignore) { _ in try await s.work() }
    }
    lock.row("acquireRead(timeout:onPosition:), with positions", .wait, blocked: written) {
        try await $0.acquireRead(timeout: $1.timeout, onPosition: ignore).release()
    }
    lock.row("tryWithReadLock(_:)", .attempt, body: .losesHold, records: .nothing) { lock, s in
        try await required(lock.tryWithReadLock { _ in try await s.work() })
    }
    lock.row(
        "withWriteLock(timeout:onPosition:_:), with positions", .wait, body: .losesHold, records: .nothing,
        blocked: read
    ) {
        lock, s in
        try await lock.withWriteLock(timeout: s.timeout, onPosition: ignore) { _ in try await s.work() }
    }
    lock.row("acquireWrite(timeout:onPosition:), with positions", .wait, blocked: read) {
        try await $0.acquireWrite(timeout: $1.timeout, onPosition: ignore).release()
    }
    lock.row("tryWithWriteLock(_:)", .attempt, body: .losesHold, records: .nothing) { lock, s in
        try await required(lock.tryWithWriteLock { _ in try await s.work() })
    }
    lock.row(
        "withUpgradableReadLock(timeout:onPosition:_:), with positions", .wait, body: .losesHold, records: .nothing,
        blocked: written
    ) { lock, s in
        try await lock.withUpgradableReadLock(timeout: s.timeout, onPosition: ignore) { _ in try await s.work() }
    }
    lock.row("acquireUpgradableRead(timeout:onPosition:), with positions", .wait, blocked: written) {
        try await $0.acquireUpgradableRead(timeout: $1.timeout, onPosition: ignore).release()
    }
    lock.row("tryAcquireRead()", .attempt) { lock, _ in try await required(lock.tryAcquireRead()).release() }
    lock.row("tryAcquireWrite()", .attempt) { lock, _ in try await required(lock.tryAcquireWrite()).release() }
    lock.row("contenders(limit:)", .read, given: read) { lock, _ in try await check(lock.contenders().count == 1) }
    lock.row("requestRevocation(of:)", .write, given: read) {
        try await check($0.requestRevocation(of: required(lock($1.peer).contenders().first)))
    }

    let upgradable = table.handle("ReadWriteLock") { s in
        if s.isBlocked { try await read(s.peer) }
        return try await lock(s).acquireUpgradableRead()
    }
    upgradable.row("upgrade(_:timeout:)", .guardedWait, blocked: absent) {
        try await lock($1).upgrade($0, timeout: $1.timeout)
        try check($0.mode == .exclusive)
    }
    upgradable.row("downgrade(_:)", .guardedWrite) { try await check(lock($1).downgrade($0).mode == .shared) }
}

private func addSemaphores(to table: Table) {
    let semaphore = table.recipe("DistributedSemaphore") {
        DistributedSemaphore($0.client, at: $0.path, limitAt: $0.path + "-limit", initially: 1)
    }
    let leased = rival { s in try await semaphore(s).withLease { _ in try await s.work() } }
    semaphore.row(
        "withLease(permits:timeout:onPosition:_:)", .wait, body: .losesHold, records: .nothing, blocked: leased
    ) {
        semaphore, s in
        try await semaphore.withLease(timeout: s.timeout) { _ in try await s.work() }
    }
    semaphore.row("tryWithLease(permits:_:)", .attempt, body: .losesHold, records: .nothing) { semaphore, s in
        try await required(semaphore.tryWithLease { _ in try await s.work() })
    }
    semaphore.row("acquire(permits:timeout:onPosition:)", .wait, blocked: leased) {
        try await $0.acquire(timeout: $1.timeout).release()
    }
    semaphore.row(
        "withLease(permits:timeout:onPosition:_:), with positions", .wait, body: .losesHold, records: .nothing,
        blocked: leased
    ) {
        semaphore, s in
        try await semaphore.withLease(timeout: s.timeout, onPosition: ignore) { _ in try await s.work() }
    }
    semaphore.row("acquire(permits:timeout:onPosition:), with positions", .wait, blocked: leased) {
        try await $0.acquire(timeout: $1.timeout, onPosition: ignore).release()
    }
    semaphore.row("tryAcquire(permits:)", .attempt) { it, _ in try await required(it.tryAcquire()).release() }
    semaphore.row("currentLimit()", .read) { it, _ in try await check(it.currentLimit() == 1) }
    semaphore.row("setLimit(_:)", .write) {
        try await $0.setLimit(2)
        try await check(semaphore($1.peer).currentLimit() == 2)
    }
    semaphore.row("contenders(limit:)", .read, given: leased) { it, _ in try await check(it.contenders().count == 1) }
    semaphore.row("requestRevocation(of:)", .write, given: leased) {
        try await check($0.requestRevocation(of: required(semaphore($1.peer).contenders().first)))
    }

    let slots = table.recipe("WorkerSlots") { WorkerSlots($0.client, at: $0.path, count: 1) }
    let taken = rival { s in try await slots(s).withSlot { _ in try await s.work() } }
    slots.row("withSlot(timeout:_:)", .wait, body: .losesHold, records: .nothing, blocked: taken) { slots, s in
        try await slots.withSlot(timeout: s.timeout) { _ in try await s.work() }
    }
    slots.row("acquire(timeout:)", .wait, blocked: taken) { try await $0.acquire(timeout: $1.timeout).release() }
    slots.row("tryAcquire()", .attempt) { slots, _ in try await required(slots.tryAcquire()).release() }
    slots.row("holders()", .read, given: taken) { slots, _ in try await check(slots.holders().count == 1) }
}
