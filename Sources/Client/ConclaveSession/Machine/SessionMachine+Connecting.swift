import ConclaveCore
import ConclaveWire

extension SessionMachine {
    // MARK: Connection events

    /// Starts the first connection attempt. Later calls have no effect.
    package mutating func start(now: Instant) {
        guard case .idle = phase else { return }
        keepAlive.beginSearch(now: now)
        beginAttempt(now: now)
    }

    /// Returns whether the machine is still waiting for the result of this name lookup.
    package func isResolving(_ attempt: UInt32) -> Bool {
        if case .resolving = phase { attempt == servers.attempt } else { false }
    }

    /// Handles a name lookup that found `count` addresses.
    package mutating func resolved(_ attempt: UInt32, addresses count: Int, now: Instant) {
        guard isResolving(attempt) else { return }
        servers.resolved(addresses: count)
        tryNextAddress(now: now)
    }

    /// Handles a name lookup that failed.
    package mutating func resolutionFailed(_ attempt: UInt32, reason: String, now: Instant) {
        guard isResolving(attempt) else { return }
        journal.attemptFailed(at: servers.current, reason)
        attemptFailed(now: now)
    }

    /// Handles a newly opened connection by sending the connect request, which creates or resumes the session.
    package mutating func connected(_ link: UInt32, now: Instant) {
        guard link == self.link, case .connecting(let deadline) = phase else { return }
        decoder = FrameDecoder(maximumBytes: Self.handshakeBytes)
        login = nil
        if !hasSeenQuorum { identity = .none }
        requests.beginConnection(
            ConnectRequest(
                lastZxidSeen: lastZxidSeen,
                timeoutMilliseconds: isTimeoutSettled ? timeoutMilliseconds : options.timeoutMilliseconds,
                session: identity.session, password: identity.password, readOnly: options.allowsReadOnly))
        phase = .handshaking(sentAt: now, deadline: deadline)
    }

    /// Handles a connection that was lost or could not be opened.
    package mutating func connectionLost(_ link: UInt32, reason: String, now: Instant) {
        guard link == self.link else { return }
        switch phase {
        case .connecting, .handshaking:
            journal.attemptFailed(at: servers.current, reason)
            tryNextAddress(now: now)
        case .established: lost(reason, byServer: true, now: now)
        case .closing: end(.closedByClient, disconnecting: false)
        case .idle, .waiting, .resolving, .over: break
        }
    }

    /// Handles the result of asking another host whether it has a quorum. The driver passes `false` if the host did not
    /// reply.
    package mutating func probed(_ host: HostAddress, hasQuorum: Bool, now: Instant) {
        guard case .established = phase, isReadOnly else { return }
        guard hasQuorum else { return probe.failed(now: now) }
        servers.prefer(host)
        breakConnection("moved to a server with a quorum", now: now)
    }

    // MARK: Connection attempts

    private func attemptDeadline(now: Instant) -> Instant {
        servers.deadline(timeoutMilliseconds: timeoutMilliseconds, hasSession: wasEstablished, now: now)
    }

    mutating func beginAttempt(now: Instant) {
        phase = .resolving(deadline: attemptDeadline(now: now))
        let host = servers.nextHost(now: now)
        journal.record(.connecting, host)
        actions.append(.resolve(attempt: servers.attempt, host))
    }

    mutating func tryNextAddress(now: Instant) {
        guard let address = servers.nextAddress() else { return attemptFailed(now: now) }
        link &+= 1
        phase = .connecting(deadline: attemptDeadline(now: now))
        actions.append(.connect(link: link, address: address))
        hangs.dialled(others: servers.alternativeCount, now: now)
    }

    mutating func attemptFailed(now: Instant) {
        hangs.stop()
        servers.attemptFailed()
        requests.silentLimit.serversWereAway()
        waitOrBegin(now: now)
    }

    /// Whether each server has failed once since the last connection, or since the start.
    package var hasTriedAllHosts: Bool { servers.hasTriedAll }

    mutating func waitOrBegin(now: Instant) {
        let delay = servers.nextDelayMilliseconds()
        if delay > 0 { phase = .waiting(until: now.advanced(byMilliseconds: delay)) } else { beginAttempt(now: now) }
    }

    // MARK: The handshake

    /// Whether the session timeout has been negotiated. A timeout from a read-only server does not count, because a
    /// session created there is discarded on reconnecting.
    private var isTimeoutSettled: Bool { wasEstablished && hasSeenQuorum }

    /// Handles the server's reply to the connect request.
    mutating func handshakeAnswered(_ response: ConnectResponse, sentAt: Instant, now: Instant) {
        guard response.timeoutMilliseconds > 0 else {
            let reason = "the server says that session \(identity.session) has expired"
            return end(SessionEnd(.expired, reason: reason))
        }
        guard identity.session == .none || identity.session == response.session else {
            // The client must never switch to a new session without telling the user.
            let reason = "the server offers another session than \(identity.session)"
            return end(SessionEnd(.expired, reason: reason))
        }
        guard response.readOnly != true || options.allowsReadOnly else {
            return breakHandshake("the server is read-only", now: now)
        }
        if options.login == nil, !options.usesKerberos {
            establish(response, sentAt: sentAt, now: now)
        } else {
            beginLogin(response)
        }
    }

    mutating func establish(_ response: ConnectResponse, sentAt: Instant, now: Instant) {
        let readOnly = response.readOnly ?? false
        identity = SessionIdentity(session: response.session, password: response.password)
        // Keep the shortest timeout. Apache ZooKeeper and earlier Conclave releases renegotiate it on each connection,
        // but their next leader reverts to the session's original timeout.
        keepAlive.timeoutMilliseconds =
            isTimeoutSettled ? min(timeoutMilliseconds, response.timeoutMilliseconds) : response.timeoutMilliseconds
        hold.connected(timeoutMilliseconds: timeoutMilliseconds)
        hangs.established(askedAt: sentAt, now: now)
        servers.established()
        phase = .established(since: now)
        decoder.maximumBytes = options.maximumAnswerBytes
        if readOnly {
            become(.readOnly)
            probe.start(now: now)
        } else {
            hold.proved(sentAt: sentAt)
            become(wasEstablished && hasSeenQuorum ? .reconnected : .connected)
            hasSeenQuorum = true
        }
        wasEstablished = true
        journal.established(status, at: servers.current)
        keepAlive.established(wantsConfirmation: !readOnly && hold.asksForConfirmation, now: now)
        greet(now: now)
    }

    /// Sends the credentials, then the watches, then the queued requests on a new connection. This order ensures that
    /// no request runs with fewer permissions and that no watch misses an event.
    private mutating func greet(now: Instant) {
        for credential in authentication.sendAll() { writeAuthentication(credential) }
        for chunk in watches.rearm(since: lastZxidAnswered) { arm(chunk) }
        while let sent = requests.sendQueued(now: now) { noteSent(sent.operation, sent.interest, now: now) }
    }

    /// Asks the server to restore the watches in `chunk`.
    mutating func arm(_ chunk: SetWatches) { requests.write(xid: ReservedXid.setWatches, .setWatches(chunk)) }

    mutating func writeAuthentication(_ credential: SessionCredential) {
        requests.write(xid: ReservedXid.auth, .auth(scheme: credential.scheme, credential: credential.secret))
    }

    mutating func breakHandshake(_ reason: String, now: Instant) {
        journal.attemptFailed(at: servers.current, reason)
        actions.append(.disconnect(link: link))
        tryNextAddress(now: now)
    }

    // MARK: Connection loss and the end of the session

    /// Closes the established connection from the client's side, and reconnects unless the session is closing.
    mutating func breakConnection(_ reason: String, now: Instant) {
        actions.append(.disconnect(link: link))
        if case .closing = phase { end(.closedByClient, disconnecting: false) } else { lost(reason, now: now) }
    }

    /// Fails the requests in flight on a lost connection, and starts to reconnect.
    ///
    /// - Parameter byServer: whether the server closed the connection, which may mean that a request was too large.
    mutating func lost(_ reason: String, byServer: Bool = false, now: Instant) {
        guard case .established(let since) = phase else { return }
        // Retry the same server first if it confirms pings, which identifies a Conclave server. Such a server closes
        // its connections when it loses its leader, and lets clients wait for the next leader. Another server in the
        // list may be the failed leader, and may hang.
        servers.lost(afterMilliseconds: now.milliseconds(since: since), mayReturn: byServer && hold.isConfirming)
        keepAlive.beginSearch(now: now)
        clearConnection()
        become(.suspended)
        journal.connectionLost(reason)
        // The server reads setWatches first. While that is unanswered, an oversized later request cannot be the cause.
        requests.connectionLost(reason, suspectsLength: byServer && !watches.isRearming, now: now, into: &actions)
        watches.connectionLost(byServer: byServer)
        for watcher in watches.removeOptional() { actions.append(.endWatch(watcher, .connectionLoss)) }
        if servers.hasAddressesLeft { tryNextAddress(now: now) } else { waitOrBegin(now: now) }
    }

    private mutating func clearConnection() {
        // Change the connection number, so that late events from the old connection are ignored.
        link &+= 1
        decoder = FrameDecoder(maximumBytes: Self.handshakeBytes)
        probe.stop()
        hangs.stop()
        authentication.connectionLost()
    }

    /// Ends the session, failing every pending request and ending every watch. Later calls have no effect.
    mutating func end(_ end: SessionEnd, disconnecting: Bool = true) {
        if case .over = phase { return }
        switch phase {
        case .connecting, .handshaking, .established, .closing:
            if disconnecting { actions.append(.disconnect(link: link)) }
        case .idle, .waiting, .resolving, .over: break
        }
        phase = .over(end)
        clearConnection()
        hold.end()
        become(.over(end))
        journal.ended(end)
        requests.failAll(end, into: &actions)
        actions += authentication.takeWaiters().map { .complete($0, .failed(end.failure(wasSent: false))) }
        for watcher in watches.removeAll() { actions.append(.endWatch(watcher, end.code)) }
    }

    private mutating func become(_ new: SessionStatus) {
        status = new
        actions.append(.changed(new))
    }
}
