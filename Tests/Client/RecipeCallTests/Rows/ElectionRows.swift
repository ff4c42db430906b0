import Recipes

func addElections(to table: Table) {
    for order in [DistributedLock.Order.fair, .firstCome] {
        let election = table.recipe("MasterElection", "\(order)") {
            MasterElection($0.client, at: $0.path, order: order)
        }
        let led = rival { s in try await election(s).whileLeader { _ in try await s.work() } }
        election.row("whileLeader(timeout:_:)", .wait, body: .losesHold, records: .nothing, blocked: led) {
            election, s in
            try await election.whileLeader(timeout: s.timeout) { _ in try await s.work() }
        }
        election.row("run(until:_:), without an end", .wait, body: .runsAgain, records: .nothing, blocked: led) {
            election, s in
            try await election.run { _ in
                try await s.work()
                return .stop
            }
            try Task.checkCancellation()
        }
        election.row("run(until:_:)", .wait, body: .runsAgain, records: .nothing, blocked: led) { election, s in
            try await s.gracefully { end, work in
                try await election.run(until: end) { _ in
                    try await work()
                    return .competeAgain
                }
            }
        }
        election.row("campaign(timeout:onPosition:)", .wait, blocked: led) {
            try await $0.campaign(timeout: $1.timeout).resign()
        }
        election.row("tryCampaign()", .attempt) { it, _ in try await required(it.tryCampaign()).resign() }
        election.row("candidates(limit:)", .read, given: led) { it, _ in try await check(it.candidates().count == 1) }
        election.row("leader()", .read, given: led) { it, _ in try await check(it.leader() != nil) }
        election.row("leaders", .wait, given: led, blocked: absent) { it, _ in
            try await follow(it.leaders) { $0 != nil }
        }
        election.row("roles", .wait, blocked: led) { it, _ in
            try await follow(it.roles) { if case .leader = $0 { true } else { false } }
        }
    }

    let singleton = table.recipe("Singleton") { Singleton($0.client, at: $0.path) }
    let served = rival { s in try await singleton(s).run { _ in try await s.work() } }
    singleton.row("run(until:_:), without an end", .wait, body: .runsAgain, records: .nothing, blocked: served) {
        singleton, s in
        try await singleton.run { _ in try await s.work() }
        try Task.checkCancellation()
    }
    singleton.row("run(until:_:)", .wait, body: .runsAgain, records: .nothing, blocked: served) { singleton, s in
        try await s.gracefully { end, work in try await singleton.run(until: end) { _ in try await work() } }
    }

    let once = table.recipe("Once") { Once($0.client, at: $0.path) }
    let begun = rival { s in try await once(s).run { _ in try await s.work() } }
    once.row(
        "run(timeout:_:)", .wait, body: .losesHold, records: .shown { try await once($0).isDone() }, blocked: begun
    ) { once, s in
        try await once.run(timeout: s.timeout) { _ in try await s.work() }
    }
    once.row("isDone()", .read, given: { try await once($0).run { _ in } }) { once, _ in try await check(once.isDone())
    }

    table.add(Row(name: "withSessions(connectedTo:options:restarts:_:)", exemption: "takes no EnsembleClient"))
}
