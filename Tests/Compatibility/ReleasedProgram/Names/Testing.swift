import RecipesTesting

/// The types, and what they conform to.
@available(*, deprecated)
func nameTesting() {
    let _: [any CaseIterable.Type] = [EnsembleFault.self]
    let _: [any Hashable.Type] = [EnsembleFault.self]
    let _: [any RawRepresentable.Type] = [EnsembleFault.self]
    let _: [any Sendable.Type] = [EnsembleFault.self, TestEnsemble.self]
}

@available(*, deprecated)
func useEnsembleFault() {
    // No `switch`: later releases know more faults.
    let _: [EnsembleFault] = [
        .leaderKilled, .leaderPaused, .leaderCutOff, .followerKilled, .connectionsCut, .everybodyKilled,
    ]
    let _: EnsembleFault? = EnsembleFault(rawValue: value() as String)
    let _: EnsembleFault? = EnsembleFault(rawValue: "a")
}

@available(*, deprecated)
func useTestEnsemble() async throws {
    let it: TestEnsemble = value()
    let _: LocalQuorum = it.quorum
    let _: String = it.connectString
    await it.stop()
    do throws(ZooKeeperError) {
        let _: TestEnsemble = try await TestEnsemble.start(servers: value() as Int, observers: value() as Int)
        let _: TestEnsemble = try await TestEnsemble.start(servers: 1, observers: 1)
        let _: TestEnsemble = try await TestEnsemble.start()
        let _: ZooKeeperClient = try await it.connect(options: value() as ZooKeeperClient.Options)
        let _: ZooKeeperClient = try await it.connect()
        try await it.inflict(value() as EnsembleFault)
        try await it.inflict(.leaderKilled)
        try await it.recover()
        try await it.expire(value() as ZooKeeperClient)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useTestingFunctions() async throws {
    var count = 0
    let _: Int = try await withTestEnsemble(servers: value() as Int, observers: value() as Int) { (_: TestEnsemble) in
        count += 1
        return try await later()
    }
    let _: Int = try await withTestEnsemble(servers: 1, observers: 1) { _ in
        count += 1
        return try await later()
    }
    let _: Int = try await withTestEnsemble { _ in
        count += 1
        return try await later()
    }
}
