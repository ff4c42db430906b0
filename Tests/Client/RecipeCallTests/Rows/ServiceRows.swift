import ConclaveSystem
import Recipes

func addServices(to table: Table) {
    let services = table.recipe("Services") { Services<String>($0.client, at: $0.path) }
    let instance: @Sendable (Stage) -> ServiceInstance<String> = { .init(service: $0.name, id: "1", address: "host-7") }
    let registered = rival { s in try await services(s).withRegistration(instance(s)) { _ in try await s.work() } }
    let listed: Arrangement = { s in try await eventually { try await services(s).instances(of: s.name).count == 1 } }
    services.row("register(_:timeout:)", .wait) {
        let registration = try await $0.register(instance($1), timeout: $1.timeout)
        try await listed($1.peer)
        await registration.release()
    }
    services.row("withRegistration(_:timeout:_:)", .wait, body: .goesOn(.succeeds), records: .nothing) { it, s in
        try await it.withRegistration(.init(service: "shop", id: s.name, address: "host-7"), timeout: s.timeout) { _ in
            try await s.work()
            try await eventually { try await services(s.peer).instances(of: "shop").map(\.id) == [s.name] }
        }
    }
    services.row("names()", .read, given: registered) { try await check($0.names() == [$1.name]) }
    services.row("instances(of:)", .read, given: registered) { try await check($0.instances(of: $1.name).count == 1) }

    let registration = table.handle("ServiceRegistration") { try await services($0).register(instance($0)) }
    var updating = Conduct.write
    // While the next session registers it again.
    updating.outage = .succeeds(or: .unreachable, .sessionExpired, .noNode)
    registration.row("update(_:)", updating, given: listed) { it, _ in try await it.update { $0.isEnabled = false } }
    registration.row("release()", .immediate) { registration, _ in await registration.release() }
    registration.row("ended()", .wait) { registration, s in
        s.start {
            try await s.recovered.wait()
            try await listed(s.peer)
            await registration.release()
        }
        try await check(registration.ended() == .released)
    }

    let directory = table.recipe("Services.Directory") { try await services($0).directory(of: $0.name) }
    directory.row("ready(timeout:)", .wait, isNamed: true, given: registered) {
        try await $0.ready(timeout: $1.timeout)
        try check($0.instances.count == 1)
    }
    directory.row("updates", .wait, given: registered, blocked: absent) { directory, _ in
        try await follow(directory.updates) { $0.count == 1 }
    }
    directory.row("close()", .immediate) { directory, _ in await directory.close() }

    let picker = table.handle("ServicePicker") { s in
        try await registered(s.peer)
        let directory = try await directory(s)
        try await directory.ready()
        return ServicePicker(directory)
    }
    picker.row("withInstance(_:)", .immediate, body: .goesOn(.succeeds), records: .nothing) { picker, s in
        try await picker.withInstance { _ in try await s.work() }
    }
}
