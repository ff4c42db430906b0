import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Polls the TLS stores and password files, reloads them when they change, and logs the results. It is confined to its
/// event loop.
final class CertificateAndPasswordReloader {
    /// The delay before a file that has just changed is checked again.
    private static let settlingMilliseconds: Int64 = 300

    private(set) var certificates: [CertificateWatch]
    private let loop: EventLoop
    private let intervalMilliseconds: Int64
    private let log: ServerLog
    /// The next scheduled check of the password files, or `nil` while a check is running.
    private var nextPoll: (timer: TimerToken, passwords: PasswordReload)?
    /// The callbacks for reloaded stores and passwords, or `nil` after ``stop()``.
    private var handlers: (newLists: () -> Void, newPasswords: (Passwords) -> Void)?

    init(_ gatekeeper: Gatekeeper, on loop: EventLoop, everyMilliseconds interval: Int64, log: ServerLog) {
        self.loop = loop
        self.log = log
        intervalMilliseconds = interval
        certificates = gatekeeper.stores.map(CertificateWatch.init)
    }

    func start(_ passwords: PasswordReload, newLists: @escaping () -> Void, newPasswords: @escaping (Passwords) -> Void)
    {
        handlers = (newLists, newPasswords)
        if !certificates.isEmpty { watchCertificates() }
        if passwords.hasFiles { watch(passwords, after: intervalMilliseconds) }
    }

    func stop() { handlers = nil }

    /// Checks all files now, including stores for which automatic reloading is disabled.
    func pollNow() {
        for index in certificates.indices { refresh(index) }
        guard let (timer, passwords) = nextPoll else { return }
        loop.cancel(timer)
        watch(passwords, after: 0)
    }

    @discardableResult
    private func later(_ milliseconds: Int64, _ body: @escaping (CertificateAndPasswordReloader) -> Void) -> TimerToken
    {
        loop.schedule(at: loop.now.advanced(byMilliseconds: milliseconds)) { [weak self] in
            if let self, handlers != nil { body(self) }
        }
    }

    // MARK: Certificates

    private func watchCertificates() {
        let now = CalendarTime(SystemClock.wallTime())
        var told: Set<String> = []
        for index in certificates.indices {
            // Several ports often share one file, so log each distinct warning only once.
            for event in certificates[index].warnings(at: now) where told.insert(event.message).inserted {
                log.record(event)
            }
        }
        later(intervalMilliseconds) { watch in
            for (index, certificate) in watch.certificates.enumerated() where certificate.store.reloads {
                watch.refresh(index)
            }
            watch.watchCertificates()
        }
    }

    private func refresh(_ index: Int) {
        certificates[index].store.source.refreshInBackground { [loop, confined = LoopConfined(self, on: loop)] change in
            if change != .none { loop.submit { confined.withValue { $0.changed(index, change) } } }
        }
    }

    private func changed(_ index: Int, _ change: TLSSource.Change) {
        guard let handlers else { return }
        if change.isReloaded { handlers.newLists() }
        for event in certificates[index].events(of: change) { log.record(event) }
    }

    // MARK: Passwords

    private func watch(_ passwords: PasswordReload, after milliseconds: Int64) {
        let timer = later(milliseconds) { watch in
            watch.nextPoll = nil
            let (loop, confined) = (watch.loop, LoopConfined(watch, on: watch.loop))
            do {
                // Read the files on another thread, so that a stalled disk cannot block the event loop.
                _ = try ThreadHandle(name: "conclave-users") {
                    var passwords = passwords
                    let change = passwords.checkForChange()
                    loop.submit { [passwords] in confined.withValue { $0.changed(passwords, change) } }
                }
            } catch {
                watch.changed(passwords, .failed("\(error)"))
            }
        }
        nextPoll = (timer, passwords)
    }

    private func changed(_ passwords: PasswordReload, _ change: PasswordReload.Change) {
        guard let handlers else { return }
        switch change {
        case .none: break
        case .unsettled: return watch(passwords, after: Self.settlingMilliseconds)
        case .failed(let reason): log.record(ServerEvent(.warning, "logins use the old users: \(reason)"))
        case .reloaded(let new):
            handlers.newPasswords(new)
            for warning in new.warnings { log.record(ServerEvent(.warning, warning)) }
            log.record(ServerEvent(.info, "new logins use the changed users"))
        }
        watch(passwords, after: intervalMilliseconds)
    }
}
