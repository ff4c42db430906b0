import ConclaveAdmin
import ConclaveCore
import ConclaveIdentity
import ConclaveKerberos
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Handles clients' TLS handshakes and Kerberos logins, certificate revocation, and the audit log.
extension ServerDriver {
    /// The four-letter words that reveal sessions, paths, addresses or settings, or that reset statistics.
    private static let sensitiveWords: Set<String> = [
        "dump", "cons", "stat", "wchc", "wchp", "envi", "conf", "srst", "crst",
    ]
    /// How long shutdown waits for the audit log to be flushed.
    private static let auditFlushTimeoutMilliseconds: Int64 = 5_000

    func watchSecurity() {
        securityReloader.start(security.passwordReload) { [unowned self] in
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

    /// Runs a client's TLS handshake. The state machine learns of the connection only after the handshake succeeds.
    func startHandshake(_ socket: Socket, _ peer: SocketAddress?, _ address: String, allowsPlain: Bool) {
        guard let source = security.clients else { preconditionFailure("a port for TLS was opened without a key") }
        handshakes.accept(socket, source.context, allowsPlain: allowsPlain) { [self] outcome in
            guard let admitted = admit(outcome, at: .client, from: address) else { return limits.closed(from: address) }
            serve(admitted.socket, peer, address, tls: admitted.tls, as: try? admitted.identity?.get())
        }
    }

    /// Checks the result of a handshake on a client port or the admin port. Returns `nil` if the peer was refused or
    /// has disconnected.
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
        scheduleTurn()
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

    /// Returns the refusal to send if this peer may not use the four-letter word, or `nil` if it may.
    func refusal(of word: String, from peer: SocketAddress?) -> String? {
        let settings = configuration.security
        guard Self.sensitiveWords.contains(word), settings.restrictsWords, !trusts(peer, isLoggedIn: false) else {
            return nil
        }
        return "\(word) is not answered to this address (conclave.wordsFrom).\n"
    }

    func trusts(_ peer: SocketAddress?, isLoggedIn: Bool) -> Bool {
        configuration.security.trusts(peer, isLoggedIn: isLoggedIn) { peers?.isMember(at: $0) == true }
    }

    /// Writes the state machine's pending audit entries and then `entry`, which keeps the log in order.
    func writeAudit(_ entry: AuditEntry) {
        replica.takeOutput(into: &output, endsTurn: false)
        audit?.record(exchange(&output.audit, with: []) + [entry], at: SystemClock.wallTime())
    }

    /// Flushes the audit log and then calls `end`. If the disk is stalled, `end` is called after a timeout.
    func finishAudit(then end: @escaping @Sendable () -> Void) {
        guard let audit else { return end() }
        writeAudit(AuditEntry("serverStop", .invoked))
        audit.finish()
        loop.schedule(at: loop.now.advanced(byMilliseconds: Self.auditFlushTimeoutMilliseconds)) {
            audit.isDone.fire(())
        }
        audit.isDone.observe { [loop] in loop.submit(end) }
    }
}
