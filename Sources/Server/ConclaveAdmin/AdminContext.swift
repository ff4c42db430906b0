import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport

/// How every part of this module reaches the server, and timers that end with it.
final class AdminContext {
    // The host owns the monitor, and closes it before it ends.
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

    /// Takes a step now, and again after each pause until it returns true or the server ends.
    func repeating(everyMilliseconds pause: Int64, _ step: @escaping () -> Bool) {
        guard !isClosed, !step() else { return }
        loop.schedule(at: SystemClock.now().advanced(byMilliseconds: pause)) { [weak self] in
            self?.repeating(everyMilliseconds: pause, step)
        }
    }
}
