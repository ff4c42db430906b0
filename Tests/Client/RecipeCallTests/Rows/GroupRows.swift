import ConclaveSystem
import Recipes

func addGroups(to table: Table) {
    let group = table.recipe("Group") { Group($0.client, at: $0.path) }
    let joined = rival { s in try await group(s).withMembership(as: s.name) { _ in try await s.work() } }
    let listed: Arrangement = { s in try await eventually { try await group(s).members().map(\.name) == [s.name] } }
    group.row(
        "withMembership(as:payload:timeout:beatingEvery:_:)", .join, body: .goesOn(.succeeds), records: .nothing,
        blocked: joined
    ) { group, s in
        try await group.withMembership(as: s.name, timeout: s.timeout) { _ in
            try await s.work()
            try await listed(s.peer)
        }
    }
    group.row("join(as:payload:timeout:)", .join, blocked: joined) {
        let membership = try await $0.join(as: $1.name, timeout: $1.timeout)
        try await listed($1.peer)
        await membership.leave()
    }
    group.row("members()", .read, given: joined) { group, _ in try await check(group.members().count == 1) }
    group.row("changes", .wait, given: joined, blocked: absent) { group, _ in
        try await follow(group.changes) { !$0.members.isEmpty }
    }

    let membership = table.handle("Group.Membership") { try await group($0).join(as: $0.name) }
    membership.row("update(_:)", .write, given: listed) { membership, _ in try await membership.update([1]) }
    membership.row("beat()", .write, given: listed) { membership, _ in try await membership.beat() }
    membership.row("leave()", .immediate) { membership, _ in await membership.leave() }
    membership.row("lost()", .wait) { membership, s in
        s.start {
            try await s.recovered.wait()
            try await listed(s.peer)
            await membership.leave()
        }
        try await check(membership.lost() == nil)
    }

    let monitor = table.recipe("HeartbeatMonitor") {
        HeartbeatMonitor($0.client, at: $0.path, lookingEvery: .milliseconds(200))
    }
    monitor.row("reports", .wait, given: joined, blocked: absent) { monitor, _ in
        try await follow(monitor.reports) { $0.alive.count == 1 }
    }

    let board = table.recipe("ProgressBoard") { ProgressBoard($0.client, at: $0.path) }
    let working = rival { s in try await board(s).withWorker(s.freshName) { _ in try await s.work() } }
    let worked: Arrangement = { try await board($0).withWorker("peer") { _ in } }
    let finished: @Sendable (Stage) async throws -> Int = { try await board($0).summary().count(.finished) }
    let reported = WorkRecord.shown { try await finished($0) > 0 }
    board.row(
        "withWorker(_:total:text:timeout:_:)", .join, body: .goesOn(.succeeds), records: reported, blocked: working,
        effect: finished
    ) { board, s in try await board.withWorker(s.freshName, timeout: s.timeout) { _ in try await s.work() } }
    board.row("start(_:total:text:timeout:)", .join, blocked: working, effect: finished) {
        try await $0.start($1.freshName, timeout: $1.timeout).end()
    }
    board.row("clear(keeping:)", .write, given: worked) {
        try await $0.clear()
        try await check(finished($1.peer) == 0)
    }
    board.row("summary()", .read, given: worked) { board, _ in try await check(board.summary().workers.count == 1) }
    board.row("summaries", .wait, given: worked, blocked: absent) { board, _ in
        try await follow(board.summaries) { $0.count(.finished) == 1 }
    }

    let worker = table.handle("ProgressBoard.Worker") { try await board($0).start("worker") }
    worker.row("end(_:text:)", .immediate, effect: finished) { worker, _ in await worker.end() }
}
