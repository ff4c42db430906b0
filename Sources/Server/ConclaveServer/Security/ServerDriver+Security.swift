import ConclaveAdmin
import ConclaveCore
import ConclaveIdentity
import ConclaveKerberos
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Handshakes and logins of clients, certificates and the audit log.
extension ServerDriver {
    /// Words that tell sessions, paths, addresses or settings, or reset statistics.
    private static let tellingWords: Set<String> = [
        "dump", "cons", "stat", "wchc", "wchp", "envi", "conf", "srst", "crst",
    ]
    /// How long the end of a server waits for the last lines of the audit log.
    private static let auditPatienceMilliseconds: Int64 = 5_000

    func watchSecurity() {
        securityWatch.start(security.passwordReload) { [unowned self] in
            closeRevoked()
        } newPasswords: { [unowned self] passwords in
            replica.handle(.loginsChanged(passwords.clients), at: moment)
            peers?.replace(passwords)
        }
    }

    private func closeRevoked() {
        for (id, link) in connections {
            guard let error = security.gatekeeper.revocation(of: link.tls) else { continue }
            replica.handle(.revoked(error.description), on: id, at: moment)
        }
        peers?.closeRevoked()
        monitor.closeRevoked(by: security.gatekeeper.revocation)
    }

    /// The machine hears of a client only when its handshake is over.
    func shakeHands(_ socket: Socket, _ peer: SocketAddress?, _ address: String, allowsPlain: Bool) {
        guard let source = security.clients else { preconditionFailure("a port for TLS was opened without a key") }
        handshakes.accept(socket, source.context, allowsPlain: allowsPlain) { [self] outcome in
            guard let admitted = admit(outcome, at: .client, from: address) else { return limits.closed(from: address) }
            serve(admitted.socket, peer, address, tls: admitted.tls, as: try? admitted.identity?.get())
        }
    }

    /// What becomes of a handshake at a port for clients or at the admin port; `nil` if the socket is closed.
    func admit(
        _ outcome: TLSHandshake.Outcome, at port: AccessPort, from address: String
    ) -> Gatekeeper.Admitted? {
        do {
            return try security.gatekeeper.admit(outcome, at: port, from: address)
        } catch {
            var refusal = AccessRefusal(at: port, address: address, error.description)
            refusal.isOfHandshake = true
            refused(refusal)
            return nil
        }
    }

    func refused(_ refusal: AccessRefusal) {
        replica.handle(.refused(refusal), at: moment)
        comeBack()
    }

    /// Hands a client's token to the Kerberos library.
    func judge(_ token: [UInt8], of id: ConnectionID) {
        guard let (service, worker) = security.kerberos, let link = connections[id] else { return }
        let conversation = link.login ?? KerberosConversation(accepting: service)
        link.login = conversation
        worker.step(conversation, token) { [loop, driver = LoopConfined(self, on: loop)] step in
            loop.submit { driver.withValue { $0.judged(step, on: id) } }
        }
    }

    private func judged(_ step: KerberosStep, on id: ConnectionID) {
        if connections[id] != nil { replica.handle(.judged(step), on: id, at: moment) }
    }

    /// What is said in place of the answer to a four-letter word; `nil` if it is answered.
    static func refusal(of word: String, from peer: SocketAddress?, _ settings: SecuritySettings) -> String? {
        guard settings.tellsOnlyLoopback ?? !settings.requiredSchemes.isEmpty, tellingWords.contains(word),
            peer?.isLoopback != true
        else { return nil }
        return "\(word) is answered only on the server's own machine (conclave.wordsFrom).\n"
    }

    /// Writes a line after those that the machine has.
    func writeAudit(_ entry: AuditEntry) {
        replica.takeOutput(into: &output, endsTurn: false)
        audit?.record(exchange(&output.audit, with: []) + [entry], at: SystemClock.wallTime())
    }

    /// Lets the audit log write its last lines, unless its disk stands still.
    func finishAudit(then end: @escaping @Sendable () -> Void) {
        guard let audit else { return end() }
        writeAudit(AuditEntry("serverStop", .invoked))
        audit.finish()
        loop.schedule(at: loop.now.advanced(byMilliseconds: Self.auditPatienceMilliseconds)) { audit.isDone.fire(()) }
        audit.isDone.observe { [loop] in loop.submit(end) }
    }
}
