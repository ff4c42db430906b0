import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport

/// Gives the parts of this module access to the server, and provides timers that stop when the server stops.
final class AdminContext {
    // The server. The reference can be unowned because the server owns the ``Monitor`` and closes it before going away.
    unowned let host: any AdminHost
    let loop: EventLoop
    var configuration: AdminConfiguration
    let started = SystemClock.moment()
    private(set) var isClosed = false

    init(_ host: any AdminHost, _ loop: EventLoop, _ configuration: AdminConfiguration) {
        self.host = host
        self.loop = loop
        self.configuration = configuration
    }

    var server: ServerInspector { host.inspector }
    var uptimeMilliseconds: Int64 { SystemClock.now().milliseconds(since: started.now) }
    var facts: AdminFacts { AdminFacts(configuration: configuration, ensemble: server.ensemble) }

    func close() { isClosed = true }

    /// Calls `step` now and then at the given interval, until it returns `true` or the server stops.
    func repeating(everyMilliseconds pause: Int64, _ step: @escaping () -> Bool) {
        guard !isClosed, !step() else { return }
        loop.schedule(at: SystemClock.now().advanced(byMilliseconds: pause)) { [weak self] in
            self?.repeating(everyMilliseconds: pause, step)
        }
    }
}
