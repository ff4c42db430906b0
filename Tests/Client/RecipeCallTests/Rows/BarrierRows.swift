import Recipes

/// A barrier that is to block its call is for two, and the peer is the second. Otherwise it is for one.
func addBarriers(to table: Table) {
    let gate = table.recipe("Gate") { Gate($0.client, at: $0.path) }
    let closed: Arrangement = { try await gate($0).close() }
    gate.row("pass(timeout:)", .wait, given: { try await gate($0).open() }, blocked: closed) {
        try await $0.pass(timeout: $1.timeout)
    }
    gate.row("close(whileSessionLasts:identity:)", .write) {
        try await $0.close()
        try await check(!gate($1.peer).isOpen())
    }
    gate.row("open()", .write, given: closed) {
        try await $0.open()
        try await check(gate($1.peer).isOpen())
    }
    gate.row("isOpen()", .read, given: closed) { gate, _ in try await check(!gate.isOpen()) }

    let latch = table.recipe("CountDownLatch") { CountDownLatch($0.client, at: $0.path, count: 2) }
    let opened: Arrangement = { for name in ["a", "b"] { try await latch($0).countDown(as: name) } }
    latch.row("countDown(as:)", .write, effect: { try await -latch($0).remaining() }) {
        try await $0.countDown(as: $1.freshName)
    }
    latch.row("wait(timeout:)", .wait, given: opened, blocked: absent) { try await $0.wait(timeout: $1.timeout) }
    latch.row("remaining()", .read, given: opened) { latch, _ in try await check(latch.remaining() == 0) }

    let barrier = table.recipe("CountBarrier") { CountBarrier($0.client, at: $0.path, count: $0.isBlocked ? 2 : 1) }
    let joined: Arrangement = { s in if s.isBlocked { s.start { try await barrier(s).pass() } } }
    barrier.row("pass(timeout:)", .arrival, given: joined, blocked: absent) { try await $0.pass(timeout: $1.timeout) }
    barrier.row("waiting()", .read, given: { try await barrier($0).pass() }) { barrier, _ in
        try await check(barrier.waiting()?.count == 1)
    }

    let double = table.recipe("DoubleBarrier") { DoubleBarrier($0.client, at: $0.path, count: $0.isBlocked ? 2 : 1) }
    let accompanied: Arrangement = { s in if s.isBlocked { s.start { try await double(s).together {} } } }
    let entered = rival { s in try await double(s).together { try await s.work() } }
    double.row(
        "together(timeout:_:)", .arrival, body: .goesOn(.fails(.sessionExpired)), records: .nothing, given: accompanied,
        blocked: absent
    ) { double, s in try await double.together(timeout: s.timeout) { try await s.work() } }
    double.row("enter(timeout:)", .arrival, given: accompanied, blocked: absent) {
        try await $0.enter(timeout: $1.timeout).leave()
    }
    double.row("members()", .read, given: entered) { double, _ in try await check(double.members() == 1) }
    double.row("reset()", .write) { double, _ in try await double.reset() }

    let member = table.handle("DoubleBarrier.Member") { s in
        guard s.isBlocked else { return try await double(s).enter() }
        async let other: Void = entered(s.peer)
        let member = try await double(s).enter()
        try await other
        return member
    }
    member.row("leave(timeout:)", .departure, blocked: absent) { try await $0.leave(timeout: $1.timeout) }
}
