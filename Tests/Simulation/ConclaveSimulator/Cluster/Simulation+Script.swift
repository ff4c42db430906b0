/// Lets a test drive a run step by step, in place of ``Simulation/run()``. The test must stay within the safety phase,
/// in which faults are allowed.
extension Simulation {
    /// Runs for about this much simulated time, or until an invariant is violated.
    package mutating func advance(milliseconds: Int64) {
        if eventCount == 0 { begin() }
        let end = world.time + milliseconds * 1_000_000
        while world.time < end, world.violation == nil, step() {}
    }

    /// Partitions these processes from all others, without closing any connection.
    package mutating func cutOff(_ side: [Int]) {
        for inside in side {
            for outside in world.processes.indices where !side.contains(outside) {
                world.reach.cut(inside, outside)
                world.reach.cut(outside, inside)
            }
        }
    }

    package mutating func mendCuts() {
        world.reach.mendAll()
        world.releaseBlocked()
    }

    /// Runs `body` on a client now, as if the client had received an event.
    package mutating func direct(client index: Int, _ body: (inout Client, inout World) -> Void) {
        guard var client = clients[index].take() else { preconditionFailure("client \(index) has not started") }
        world.current = options.servers + index
        body(&client, &world)
        clients[index] = client
        attend(options.servers + index)
    }

    /// Whether the network drops what one process sends to another.
    package func isCut(_ sender: Int, _ receiver: Int) -> Bool { world.reach.isCut(sender, receiver) }

    /// Gives a stopped server an empty disk, and tells the checkers that its data is lost.
    package mutating func replaceDisk(of server: Int) {
        disks[server] = SimulatedDisk()
        world.judge.damaged(server: server)
    }
}
