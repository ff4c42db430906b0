import ConclaveSimulator

/// The ports of a ``VirtualWorld``.
// Safe to share: only the scheduler's thread uses the network.
final class VirtualNetwork: TestNetwork, @unchecked Sendable {
    let scheduler: Scheduler
    /// A hash of everything that has been sent, and of when it was sent.
    var digest = TraceDigest()
    private var listeners: [Int: @Sendable (any TestLink) -> Void] = [:]
    /// Tests use port 1 as an address at which no server listens.
    private var lastPort = 1

    init(on scheduler: Scheduler) { self.scheduler = scheduler }

    func listen(_ accept: @escaping @Sendable (any TestLink) -> Void) -> TestListener {
        lastPort += 1
        listeners[lastPort] = accept
        let listener = TestListener(port: lastPort) { [self, lastPort] in listeners[lastPort] = nil }
        scheduler.atEnd(listener.close)
        return listener
    }

    func connect(to port: Int) -> (any TestLink)? { open(to: port) }

    func open(to port: Int) -> VirtualLink? {
        guard let accept = listeners[port] else { return nil }
        let (near, far) = VirtualLink.pair(in: self)
        accept(far)
        return near
    }
}
