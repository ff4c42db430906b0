import ConclaveSystem
import Recipes
import Synchronization

func addValues(to table: Table) {
    for form in [SequentialIDs.Form.sequentialNodes(), .blocks(of: 1)] {
        let ids = table.recipe("SequentialIDs", "\(form)") { SequentialIDs($0.client, at: $0.path, form: form) }
        ids.row("next()", .write) { ids, _ in try await check(ids.next() >= 0) }
    }

    let counter = table.recipe("SharedCounter") { SharedCounter($0.client, at: $0.path) }
    let seven: Arrangement = { try await counter($0).set(7) }
    let count: @Sendable (Stage) async throws -> Int = { Int(try await counter($0).get()) }
    counter.row("get()", .read, given: seven) { counter, _ in try await check(counter.get() == 7) }
    counter.row("add(_:timeout:)", .timedWrite, given: seven, effect: count) {
        try await $0.add(1, timeout: $1.timeout)
    }
    counter.row("set(_:timeout:)", .timedWrite, given: seven, effect: count) {
        try await $0.set(8, timeout: $1.timeout)
    }
    counter.row("compareAndSet(_:to:timeout:)", .timedWrite, given: seven, effect: count) {
        try await check($0.compareAndSet(7, to: 8, timeout: $1.timeout))
    }
    counter.row("updates", .wait, given: seven, blocked: absent) { it, _ in
        try await follow(it.updates) { $0.value == 7 }
    }

    let value = table.recipe("SharedValue") { SharedValue<String>($0.client, at: $0.path) }
    let set: Arrangement = { try await value($0).set("given") }
    let version: @Sendable (Stage) async throws -> Int = { Int(try await value($0).get()?.version ?? -1) }
    value.row("get()", .read, given: set) { value, _ in try await check(value.get()?.value == "given") }
    value.row("seed(_:)", .write) {
        _ = try await $0.seed("mine")
        try await check(value($1.peer).get()?.value == "mine")
    }
    value.row("set(_:)", .write, given: set, effect: version) { value, _ in try await value.set("mine") }
    value.row("update(_:)", .write, given: set, effect: version) { value, _ in try await value.update { _ in "mine" } }
    value.row("compareAndSet(_:expecting:)", .write, given: set, effect: version) {
        try await check($0.compareAndSet("mine", expecting: Int32(version($1.peer))) != nil)
    }
    value.row("updates", .wait, given: set, blocked: absent) { it, _ in try await follow(it.updates) { _ in true } }

    addConfigurations(to: table)
    addLiveConfigurations(to: table)
    addConfigurationSets(to: table)
}

private func addLiveConfigurations(to table: Table) {
    let live = table.recipe("LiveConfiguration") { LiveConfiguration($0.client, at: $0.path, default: "default") }
    let shared: @Sendable (Stage) -> SharedConfiguration<String> = { SharedConfiguration($0.client, at: $0.path) }
    let published: Arrangement = { try await shared($0).publish("given") }
    live.row("ready(timeout:)", .wait, given: published) {
        try await $0.ready(timeout: $1.timeout)
        try check($0.value == "given")
    }
    live.row("update(_:)", .write, given: published, effect: { Int(try await shared($0).current()?.version ?? -1) }) {
        live, _ in try await live.update { $0 = "mine" }
    }
    live.row("values", .wait, given: published, blocked: absent) { it, _ in
        try await follow(it.values) { $0 == "given" }
    }
    live.row("close()", .immediate) { live, _ in await live.close() }
}

private func addConfigurations(to table: Table) {
    let plain = table.recipe("SharedConfiguration") { SharedConfiguration<String>($0.client, at: $0.path) }
    let kept = table.recipe("SharedConfiguration", "with history") {
        SharedConfiguration<String>($0.client, at: $0.path, options: .init(historyLimit: 10))
    }
    let published: Arrangement = { try await kept($0).publish("given") }
    let version: @Sendable (Stage) async throws -> Int = { Int(try await plain($0).current()?.version ?? -1) }
    for subject in [plain, kept] {
        subject.row("publish(_:expecting:)", .write, effect: version) { it, _ in try await it.publish("mine") }
        subject.row("update(_:)", .write, effect: version) { it, _ in try await it.update { _ in "mine" } }
    }
    plain.row("current(consistency:)", .read, given: published) { it, _ in
        try await check(it.current(consistency: .latest)?.value == "given")
    }
    plain.row("updates", .wait, given: published, blocked: absent) { it, _ in try await follow(it.updates) { _ in true }
    }
    plain.row("waitUntilBackedUp()", .immediate) { it, _ in await it.waitUntilBackedUp() }
    kept.row("history(limit:)", .read, given: published) { it, _ in try await check(!it.history().isEmpty) }
    kept.row("rollBack(to:expecting:)", .write, given: published, effect: version) {
        try await $0.rollBack(to: Int32(version($1.peer)))
    }

    table.add(
        Row(
            name: "SharedConfiguration.publish(_:afterTrialOf:on:expecting:onStart:)",
            exemption: "fails at any lost connection by design, which SettingTrialTests checks"))

    let revision: @Sendable (Stage) async throws -> SharedConfiguration<String>.Revision = {
        try await required(plain($0.peer).current())
    }
    let acknowledged: Arrangement = { s in
        if try await plain(s).current() == nil { try await published(s) }
        try await plain(s).acknowledge(revision(s), as: "peer")
    }
    plain.row("acknowledge(_:as:refusal:)", .write, given: published) {
        try await $0.acknowledge(revision($1), as: $1.name)
        try await check(plain($1.peer).acknowledgements().map(\.subscriber) == [$1.name])
    }
    plain.row("acknowledgements()", .read, given: acknowledged) { it, _ in
        try await check(it.acknowledgements().count == 1)
    }
    plain.row("answers(to:from:timeout:)", .wait, given: acknowledged, blocked: published) {
        try await check($0.answers(to: revision($1), from: 1, timeout: $1.timeout).count == 1)
    }
    let answered = WorkRecord.shown { try await !plain($0).acknowledgements().isEmpty }
    plain.row(
        "follow(as:until:_:)", .wait, body: .goesOn(.succeeds), records: answered, given: published, blocked: absent
    ) { it, s in
        try await s.gracefully { end, work in try await it.follow(as: s.name, until: end) { _ in try await work() } }
    }
    plain.row(
        "follow(as:until:_:), without an end", .wait, body: .goesOn(.succeeds), records: answered, given: published,
        blocked: absent
    ) {
        it, s in
        try await s.run {
            try await it.follow(as: s.name) { _ in try await s.work() }
        } until: {
            try await follow(plain(s.peer).updates) { _ in true }
            _ = try await plain(s.peer).answers(to: revision(s), from: 1)
            if s.state.withLock(\.keepsRunning) { try await OneShot<Void>().wait() }
        }
    }
}

private func addConfigurationSets(to table: Table) {
    let set = table.recipe("ConfigurationSet") { ConfigurationSet($0.client, at: $0.path) }
    let published: Arrangement = { s in
        for value in ["old", "given"] { try await set(s).update { try $0.set("key", to: value) } }
    }
    set.row("current(consistency:)", .read, given: published) { set, _ in
        try await check(set.current(consistency: .latest)?.value(of: "key") == "given")
    }
    set.row("versions()", .read, given: published) { set, _ in try await check(set.versions().count >= 2) }
    set.row("update(_:)", .write, isNamed: true) { it, s in
        try await it.update { try $0.set(s.name, to: "mine") }
        try await check(set(s.peer).current()?.value(of: s.name) == "mine")
    }
    set.row("rollBack(to:)", .write, given: published) {
        try await $0.rollBack(to: required(set($1.peer).versions().last))
        try await check(set($1.peer).current()?.value(of: "key") == "old")
    }
    set.row("updates", .wait, given: published, blocked: absent) { set, _ in try await follow(set.updates) { _ in true }
    }
}
