import ConclaveClient
import ConclaveServer
import Recipes
import RecipesTesting

private struct Settings: Codable, Hashable, ConfigurationValue { var rate = 1 }
private struct Job: Codable, Hashable, QueueItem { var order = 1 }
private typealias Labels = [String: String]

/// Does what most programs do, with a server of its own, and says what came of it.
public func runReleasedProgram() async throws -> [String] {
    try await withTestEnsemble(servers: 1) { ensemble in
        try await withZooKeeperClient(connectedTo: ensemble.connectString) { client in
            try await nodes(client) + coordination(client) + data(client) + members(client)
        }
    }
}

private func nodes(_ client: ZooKeeperClient) async throws -> [String] {
    try await client.ensurePath("/app")
    let node = try await client.create("/app/node-", Array("one".utf8), mode: .ephemeralSequential)
    let (read, change) = try await client.watchData(at: node.path)
    try await client.setData(at: node.path, to: Array("two".utf8), version: read.stat.version)
    let event = try await change.fired()
    try await client.transaction([.check(node.path, version: 1), .delete(node.path)])
    let isGone = try await client.exists(node.path) == nil
    return ["\(node.name): \(String(decoding: read.bytes, as: UTF8.self)), \(event.kind), gone: \(isGone)"]
}

private func coordination(_ client: ZooKeeperClient) async throws -> [String] {
    let lock = DistributedLock(client, at: "/locks/orders", identity: "program")
    let isLocked = try await lock.withLock(timeout: .seconds(30)) { grant in
        try await lock.contenders().map(\.token) == [grant.token] && grant.isHeld
    }
    let election = MasterElection(client, at: "/master", identity: "program")
    let leader = try await election.whileLeader { _ in try await election.leader()?.identity }
    let slot = try await WorkerSlots(client, at: "/workers", count: 4).withSlot { $0.number }
    return ["locked: \(isLocked)", "leader: \(leader ?? "nobody")", "worker: \(slot)"]
}

private func data(_ client: ZooKeeperClient) async throws -> [String] {
    let queue = DistributedQueue<Job>(client, at: "/jobs")
    try await queue.put(Job(order: 7))
    let job = try await queue.take(timeout: .seconds(30))
    let counter = SharedCounter(client, at: "/counter")
    try await counter.add(41)
    let change = try await counter.add(1)
    let settings = SharedValue<Settings>(client, at: "/settings")
    try await settings.set(Settings(rate: 5))
    let revision = try await settings.update { Settings(rate: ($0?.rate ?? 0) + 1) }
    return ["job: \(job.order)", "counter: \(change.after)", "rate: \(revision.value.rate)"]
}

private func members(_ client: ZooKeeperClient) async throws -> [String] {
    let group = Group(client, at: "/members")
    let names = try await group.withMembership(as: "program") { _ in try await group.members().map(\.name) }
    let services = Services<Labels>(client, at: "/services")
    let instance = ServiceInstance<Labels>(service: "web", address: "127.0.0.1", port: 80)
    let ports = try await services.withRegistration(instance) { _ in
        try await services.instances(of: "web").compactMap(\.port)
    }
    return ["members: \(names)", "ports: \(ports)"]
}
