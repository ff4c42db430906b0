import ConclaveCore
import ConclaveSession
import ConclaveSimulator
import ConclaveWire

/// The extra workload and checks of a client in runs with ``Physics``.
extension WorkloadClient {
    /// A value that has this bit set is padded to the size of the largest write.
    static let largeValue: Int64 = 1 << 60
    static let padding = [UInt8](repeating: 0x2E, count: (1 << 20) / Physics.scale)

    static func makesHeavyRequests(_ world: borrowing World) -> Bool {
        world.options.physics.map { $0.slowSyncs == nil } ?? false
    }

    /// Submits reads that together keep a server busy for more than a second. Their answers are not checked.
    mutating func flood(_ world: inout World) {
        let request = ClientRequest.multiRead(Array(repeating: .getData(path: "/none", watch: false), count: 4))
        let long = ClientRequest.multiRead([
            .getData(path: NodePath("/" + String(repeating: "n", count: 10_000)), watch: false)
        ])
        for number in 0..<300 {
            guard let id = try? machine.submit(number.isMultiple(of: 2) ? long : request, now: world.now) else {
                return
            }
            unsent.append(id)
        }
    }

    /// Checks that no session expires, and that the client does not leave a healthy server.
    mutating func judgeEvents(_ world: inout World) {
        let events = machine.takeEvents(now: world.now)
        if let syncs = world.options.physics?.slowSyncs { return judgeHoldWindow(syncs, &world) }
        for event in events {
            if event.kind == .expired, !isReleased { world.fail("no session of a healthy ensemble ends", "\(event)") }
            guard event.kind == .connectionLost, event.reason?.contains("does not answer") == true,
                world.time > world.stability.troubledUntil
            else { continue }
            world.fail("a server that is well is not left", "\(event)")
        }
    }

    /// Checks that the session's hold window has not closed, because every lock of the session would then be lost.
    private func judgeHoldWindow(_ syncs: SlowSyncs, _ world: inout World) {
        guard !isReleased, heldUntil > .start, world.now > heldUntil,
            syncs.failoverFitsHoldWindow || world.stability.troubledUntil == 0
        else { return }
        world.fail(
            "no lock is lost while a quorum works and the necessary syncs fit into the hold window",
            "the window of session \(session) has closed, with syncs of \(syncs.milliseconds) ms")
    }
}
