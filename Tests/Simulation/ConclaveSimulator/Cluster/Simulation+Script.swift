/// A run that a test leads by hand, in place of ``Simulation/run()``. It must stay within the time for faults.
extension Simulation {
    /// Lets about so much time pass, or less if a promise is broken.
    package mutating func advance(milliseconds: Int64) {
        if eventCount == 0 { begin() }
        let end = world.time + milliseconds * 1_000_000
        while world.time < end, world.violation == nil, step() {}
    }

    /// Nothing passes between these processes and all others. No connection is closed.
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

    /// Has a client do something now.
    package mutating func direct(client index: Int, _ body: (inout Client, inout World) -> Void) {
        guard var client = clients[index].take() else { preconditionFailure("client \(index) has not started") }
        world.current = options.servers + index
        body(&client, &world)
        clients[index] = client
        attend(options.servers + index)
    }
}
