import ConclaveCore
import ConclaveIdentity
import ConclaveWire

/// The client-side state machine of one session. It chooses servers, encodes requests, matches replies to callers, and
/// decides when the session may have expired.
///
/// ```
/// idle ─ start ─► resolving ─► connecting ─► handshaking ─► established ─ close ─► closing ─► over
///                   ▲   │           │             │              │                              ▲
///                   │   └───────────┴── failed ───┴──── lost ────┘        expired, refused ─────┘
///                   └─ waiting (back-off) ◄─┘
/// ```
///
/// The machine has no clock, socket or task. Its driver reports each event with the current time, performs the
/// resulting actions in order, and sends the output.
///
/// When the connection is lost, requests in flight fail with `connectionLoss` and their outcome is unknown. Unsent
/// requests wait for the next connection. Watches are kept, and are restored before those requests are sent.
///
/// Source: ClientProtocol.md, sections 2, 3, 9.3, 12 and 14.
package struct SessionMachine: Sendable {
    private enum Phase: Equatable, Sendable {
        case idle
        case waiting(until: Instant)
        case resolving(deadline: Instant)
        case connecting(deadline: Instant)
        case handshaking(sentAt: Instant, deadline: Instant)
        case established(since: Instant)
        case closing(deadline: Instant)
        case over(SessionEnd)
    }

    /// The state of a SASL login that is in progress on the current connection.
    private struct PendingLogin: Sendable {
        /// The reply to the connect request. It takes effect only after the login has succeeded.
        let response: ConnectResponse
        /// The xid of the outstanding SASL request, or `nil` while the driver runs a Kerberos step.
        var xid: Int32?
        /// Whether the server has authenticated itself through Kerberos.
        var isProven = false
        /// The final DIGEST-MD5 token expected from a server that knows the password, or `nil` until its challenge
        /// arrives.
        var confirmation: [UInt8]?
    }

    private let options: SessionOptions
    package let chroot: Chroot

    private var phase = Phase.idle
    /// The status that is reported to the user.
    package private(set) var status = SessionStatus.connecting
    private var actions: [SessionAction] = []
    private var journal: SessionJournal

    // The session's id and password, or `.none` until a server has assigned them.
    package private(set) var identity: SessionIdentity { didSet { journal.session = identity.session } }
    /// The highest zxid in any reply or watch event. A server that is behind this zxid refuses the client's connection.
    package private(set) var lastZxidSeen = Zxid.zero
    /// The highest zxid in any reply. After reconnecting, restored watches fire for changes newer than this zxid.
    private var lastZxidAnswered = Zxid.zero
    /// Whether a server ever accepted this session.
    private var wasEstablished = false
    /// Whether a server with a quorum has accepted this session. If not, the session exists on one read-only server at
    /// most.
    private var hasSeenQuorum: Bool
    private var hold: HoldWindow
    /// The last end of the hold window for which `holdLapsed` was emitted, so that each lapse is reported once.
    private var lapseReported = Instant.start
    /// Whether a server has answered a request or a ping of this session.
    private var hasBeenAnswered = false
    private var requests: RequestPipeline
    private var watches: SessionWatches
    private var authentication: Authentication

    private var servers: ServerSelector
    /// The number of the current connection. Events that carry any other number are stale and are ignored.
    private var link: UInt32 = 0
    private var decoder = FrameDecoder(maximumBytes: SessionMachine.handshakeBytes)
    private var login: PendingLogin?
    private var keepAlive: KeepAlive
    private var probe = ReadOnlyProbe()
    private var hangDetector = HangDetector()

    package init(_ options: SessionOptions, servers: ConnectString, seed: UInt64) {
        self.options = options
        chroot = servers.chroot
        self.servers = ServerSelector(servers.hosts, usesTLS: options.usesTLS, seed: seed)
        identity = options.resumed ?? .none
        hasSeenQuorum = options.resumed != nil
        keepAlive = KeepAlive(timeoutMilliseconds: options.timeoutMilliseconds, pingsOften: options.pingsOften)
        hold = HoldWindow(marginMilliseconds: options.holdMarginMilliseconds)
        journal = SessionJournal(isEnabled: options.recordsEvents, session: options.resumed?.session ?? .none)
        requests = RequestPipeline(options)
        watches = SessionWatches(maximumFrameBytes: options.maximumFrameBytes)
        authentication = Authentication(options.credentials)
    }

    /// The size limit for the reply to a connect request, which normally has 37 bytes. The low limit quickly exposes a
    /// peer that speaks another protocol.
    private static let handshakeBytes = 1_024

    // MARK: What the driver reads

    /// Moves the pending actions to the end of `actions`.
    @inline(__always)
    package mutating func takeActions(into actions: inout [SessionAction]) {
        if actions.isEmpty {
            swap(&actions, &self.actions)
        } else {
            actions += self.actions
            self.actions.removeAll(keepingCapacity: true)
        }
    }

    /// Whether there are bytes to send on the current connection.
    package var hasOutput: Bool { requests.hasOutput }

    /// Whether ``takeEvents(now:)`` may return an event.
    package var hasEvents: Bool { journal.hasNews }

    /// Returns the lifecycle events since the last call, in order. No events follow the end of the session.
    package mutating func takeEvents(now: Instant) -> [ClientEvent] { journal.take(holds: now < hold.validUntil) }

    /// The shortest timeout that a server has granted for this session, or the requested timeout before the first
    /// handshake.
    package var timeoutMilliseconds: Int32 { keepAlive.timeoutMilliseconds }

    /// The number that identifies the current connection.
    package var currentLink: UInt32 { link }

    /// Moves the pending output into `buffer`, and reuses the old storage of `buffer` for later output.
    package mutating func takeOutput(into buffer: inout [UInt8]) { requests.takeOutput(into: &buffer) }

    /// The reason why the session ended, or `nil` if it has not ended.
    package var end: SessionEnd? {
        if case .over(let end) = phase { end } else { nil }
    }

    /// The time until which the session is certain not to have expired; see ``HoldWindow``.
    package var validUntil: Instant { hold.validUntil }

    /// Whether the most recent server has given a ``PingConfirmation``, so that each ping reply extends the hold window
    /// immediately.
    package var confirmsPings: Bool { hold.isConfirming }

    /// Whether ``confirmsPings`` is still undecided on this connection. The reply to any request decides it.
    package var awaitsConfirmation: Bool { keepAlive.awaitsConfirmation }

    /// The credentials that the session sends on each connection.
    package var credentials: [SessionCredential] { authentication.all }

    /// The number of registered watchers.
    package var watcherCount: Int { watches.count }

    /// The number of requests in flight.
    package var sentCount: Int { requests.sent.count }

    /// The time that a slow link may need to carry the requests in flight.
    package var uploadMilliseconds: Int64 { HangDetector.uploadMilliseconds(ofBytes: requests.sent.sum(of: \.bytes)) }

    /// How long a driver waits for the answer to a ``SessionAction/check(id:_:)``.
    package static var checkMilliseconds: Int64 { HangDetector.longestCheckMilliseconds }

    /// Whether each server has failed once since the last connection, or since the start.
    package var hasTriedAllHosts: Bool { servers.hasTriedAll }

    /// Returns why the servers cannot serve this session now, or `nil` if they can as far as the client knows.
    ///
    /// - Parameter patience: how long a connected server may leave requests unanswered without counting as frozen.
    package func outage(patience: Duration, now: Instant) -> String? {
        switch status {
        case .over(let end): return end.reason
        case .readOnly: return "\(servers.current) has lost its quorum"
        case .connecting, .suspended:
            let detail = journal.lastFailure.isEmpty ? "\(servers.current) has not answered" : journal.lastFailure
            return "there is no connection to a server: " + detail
        case .connected, .reconnected:
            guard let since = keepAlive.silentSince(oldestRequest: requests.sent.first?.sentAt),
                now.duration(since: since) >= patience
            else { return nil }
            return "\(servers.current) has not answered for \(now.milliseconds(since: since)) ms"
        }
    }

    /// Returns whether the machine is still waiting for the result of this name lookup.
    package func isResolving(_ attempt: UInt32) -> Bool {
        if case .resolving = phase { attempt == servers.attempt } else { false }
    }

    // MARK: Calls from the user

    /// Starts the first connection attempt. Later calls have no effect.
    package mutating func start(now: Instant) {
        guard case .idle = phase else { return }
        keepAlive.beginSearch(now: now)
        beginAttempt(now: now)
    }

    /// Sends a request, or queues it until a connection is established.
    ///
    /// Paths must include the chroot prefix. The result arrives as exactly one `complete` action, unless the request is
    /// cancelled.
    /// - Parameter isLatest: whether to send a sync directly before the request, on the same connection. If the sync
    ///   fails, the request fails too.
    /// - Throws: if the session has ended, too many requests are pending, or the request is too large. The request is
    ///   then neither sent nor queued.
    package mutating func submit(
        _ request: ClientRequest, watching interest: WatchInterest? = nil, isLatest: Bool = false, now: Instant
    ) throws(RequestFailure) -> RequestID {
        try enqueue(request, for: .caller, interest, isLatest: isLatest, now: now)
    }

    /// Asks for a recursive watch that only saves work, and therefore must not disturb any other watch.
    ///
    /// Apache ZooKeeper 3.6 to 3.8 keeps one watch mode for each path and connection, and the newest watch sets it
    /// (ZOOKEEPER-4466). This watch therefore gives way to watchers of the path's children. It also ends with the
    /// connection, because restoring it would override their mode, and the next server might not support it.
    ///
    /// - Throws: `noWatcher` if the watch gives way, or if there is no connection.
    package mutating func submitOptionalWatch(
        _ watcher: WatcherID, at path: NodePath, now: Instant
    ) throws(RequestFailure) -> RequestID {
        guard isEstablished, watches.admitOptional(watcher, at: path) else {
            throw RequestFailure(.noWatcher, wasSent: false, reason: "the watch could silence another watch")
        }
        return try submit(
            .addWatch(path: path, mode: 1), watching: WatchInterest(.recursive, at: path, watcher: watcher), now: now)
    }

    /// Asks whether a node exists, and watches it once. If the path has a persistent watch, the watcher shares that
    /// watch's events, because a one-shot watch would end it on Apache ZooKeeper 3.6 to 3.8.
    package mutating func submitSharedExistenceWatch(
        _ watcher: WatcherID, at path: NodePath, now: Instant
    ) throws(RequestFailure) -> RequestID {
        let request = ClientRequest.exists(path: path, watch: !isEstablished || !watches.hasPersistentWatcher(at: path))
        return try submit(request, watching: WatchInterest(.existence, at: path, watcher: watcher), now: now)
    }

    /// Submits a request to remove the watches on `path`. Their watchers end when the server confirms the removal.
    package mutating func removeWatches(
        _ removal: WatchRemoval, at path: NodePath, now: Instant
    ) throws(RequestFailure) -> RequestID {
        try enqueue(.removeWatches(path: path, type: removal.rawValue), for: .removal(path, removal), nil, now: now)
    }

    /// Adds a credential, which is sent on the current connection and on every later one. If the connection is lost,
    /// the request does not fail but completes after reconnecting.
    package mutating func authenticate(_ credential: SessionCredential, now: Instant) throws(RequestFailure)
        -> RequestID
    {
        if let refusal { throw refusal }
        guard credential.scheme != "sasl", credential.scheme != "kerberos" else {
            throw RequestFailure(
                .badArguments, wasSent: false, reason: "SASL credentials must be given in the client options")
        }
        guard credential.frameBytes <= options.maximumFrameBytes else {
            let reason = SizeLimitMessage.forClient(credential.frameBytes, limit: options.maximumFrameBytes)
            throw RequestFailure(tooLong: reason)
        }
        let id = requests.takeRequestID()
        guard authentication.add(credential, waiter: id) else {
            throw RequestFailure(.throttled, wasSent: false, reason: "too many credentials")
        }
        if case .established = phase {
            authentication.sendLast()
            writeAuthentication(credential)
        }
        return id
    }

    /// Cancels a request whose caller has stopped waiting.
    /// - Returns: `true` if the request may still take effect, `false` if it was never sent, or `nil` if it is no
    ///   longer pending.
    package mutating func cancel(_ id: RequestID) -> Bool? {
        requests.cancel(id) ?? (authentication.forget(id) ? true : nil)
    }

    /// Closes the session gracefully. The server answers all earlier requests before it answers the close request.
    ///
    /// The hold window closes immediately, because other clients may see the session end before the reply arrives.
    package mutating func close(now: Instant) {
        switch phase {
        case .idle, .waiting, .resolving, .connecting, .handshaking: end(.closedByClient)
        case .established:
            // The deadline keeps an unresponsive server from blocking the close.
            phase = .closing(deadline: now.advanced(byMilliseconds: min(keepAlive.readTimeoutMilliseconds, 3_000)))
            hold.end()
            hangDetector.stop()
            requests.send(.closeSession, for: .close, now: now)
        case .closing, .over: break
        }
    }

    /// Ends the session locally without notifying the server. The driver calls this when it cannot continue.
    package mutating func abandon(reason: String) { end(SessionEnd(.closed, reason: reason)) }

    /// Allocates an id for a watcher that a request is about to register.
    package mutating func takeWatcherID() -> WatcherID { watches.takeID() }

    /// Unregisters a watcher. If it was the last watcher of its kind on its path, the server's watch is removed too.
    package mutating func drop(_ watcher: WatcherID, now: Instant) {
        if let unwanted = watches.drop(watcher) { removeAtServer(unwanted, now: now) }
    }

    // MARK: Events from the driver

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
        var request = ConnectRequest(
            lastZxidSeen: lastZxidSeen,
            timeoutMilliseconds: isTimeoutSettled ? timeoutMilliseconds : options.timeoutMilliseconds,
            session: identity.session, password: identity.password, readOnly: options.allowsReadOnly)
        // Other implementations of the protocol may reject the announcement, so only Conclave's ensembles get it.
        request.announcesNoLogin = hold.wasEverConfirmed && options.login == nil && !options.usesKerberos
        requests.beginConnection(request)
        // A server that has completed a TLS handshake has worked for this attempt. If the client had waited in a long
        // queue and left now, that work would be lost, and so would that for every client behind it.
        let end = options.usesTLS ? attemptDeadline(isResolved: true, now: now) : deadline
        phase = .handshaking(sentAt: now, deadline: end)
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
        dropConnection("moved to a server with a quorum", now: now)
    }

    /// Handles the result of a ``SessionAction/kerberos(link:host:token:)`` action.
    package mutating func stepped(_ link: UInt32, _ step: KerberosStep, now: Instant) {
        guard link == self.link, case .handshaking = phase, login != nil else { return }
        switch step {
        case .send(let token): sendToken(token)
        case .sendLast(let token):
            login?.isProven = true
            sendToken(token)
        case .failed(let reason) where !wasEstablished: failLogin(reason)
        // Retry instead of ending the session, which should survive a temporary failure to obtain a ticket.
        case .failed(let reason), .outage(let reason): abortHandshake(reason, now: now)
        case .busy, .accepted: abortHandshake("Kerberos does not answer", now: now)
        }
    }

    /// Handles bytes received on the connection numbered `link`.
    package mutating func received(_ link: UInt32, _ bytes: Span<UInt8>, now: Instant) {
        guard link == self.link, isListening else { return }
        hangDetector.heard(now: now)
        decoder.append(bytes)
        // A heartbeat reply shows that the server is running, not that it makes progress. It does not reset the read
        // timeout, so the client still leaves a server that answers only heartbeats.
        if !isHeartbeat(bytes) { keepAlive.received(isEstablished: isEstablished, now: now) }
        // Handling a frame may close the connection, in which case the remaining bytes are discarded.
        while link == self.link, isListening, takeFrame(now: now) {}
        decoder.releaseLongBuffer()
    }

    /// Handles a server's response to a ``SessionAction/check(id:_:)`` action.
    package mutating func checked(_ id: UInt32, now: Instant) {
        hangDetector.checked(id, sentBytes: requests.sent.sum(of: \.bytes), isConclave: hold.isConfirming, now: now)
    }

    // MARK: Time

    /// The time at which the driver must next call ``tick(now:)``, or `.distantFuture` if no timer is running.
    package var nextDeadline: Instant {
        let lapse = hold.validUntil > lapseReported ? hold.validUntil : .distantFuture
        return min(min(phaseDeadline, searchDeadline, hangDetector.deadline), requests.queueDeadline, lapse)
    }

    /// Handles all timers that are due. Calling this before ``nextDeadline`` is harmless.
    package mutating func tick(now: Instant) {
        switch phase {
        case .idle, .over: return
        case .waiting(let until): if now >= until { beginAttempt(now: now) }
        case .resolving(let deadline):
            if now >= deadline {
                journal.attemptFailed(at: servers.current, "the name \(servers.current.host) was not resolved in time")
                attemptFailed(now: now)
            }
        case .connecting(let deadline), .handshaking(_, let deadline):
            if now >= deadline { abortHandshake("\(servers.current) did not answer in time", now: now) }
        case .closing(let deadline): if now >= deadline { return end(.closedByClient) }
        case .established: tickEstablished(now: now)
        }
        tickHangDetector(now: now)
        tickSearch(now: now)
        requests.expireQueued(now: now, into: &actions)
        if hold.validUntil > lapseReported, now >= hold.validUntil {
            lapseReported = hold.validUntil
            actions.append(.holdLapsed)
            journal.holdLapsed()
        }
    }

    // MARK: Phase and status

    private var isEstablished: Bool { if case .established = phase { true } else { false } }
    private var isReadOnly: Bool { if case .readOnly = status { true } else { false } }
    private var isHandshaking: Bool { if case .handshaking = phase { true } else { false } }
    private var isListening: Bool {
        switch phase {
        case .handshaking, .established, .closing: true
        case .idle, .waiting, .resolving, .connecting, .over: false
        }
    }

    // MARK: Sending requests

    /// The error for new requests once the session is closing or has ended, otherwise `nil`.
    private var refusal: RequestFailure? {
        switch phase {
        case .over(let end): end.failure(wasSent: false)
        case .closing: RequestFailure(.closed, wasSent: false, reason: "the client is being closed")
        case .idle, .waiting, .resolving, .connecting, .handshaking, .established: nil
        }
    }

    private mutating func enqueue(
        _ request: ClientRequest, for purpose: SentRequest.Purpose, _ interest: WatchInterest?,
        isLatest: Bool = false, now: Instant
    ) throws(RequestFailure) -> RequestID {
        if let refusal { throw refusal }
        if isEstablished { askForConfirmation() }
        let id = try requests.submit(
            request, for: purpose, interest, isLatest: isLatest, isConnected: isEstablished, now: now)
        if isEstablished, let interest { watches.expect(interest) }
        return id
    }

    /// Sends the ``PingConfirmation`` request ahead of the connection's first request or ping, so that the client knows
    /// its server when that request is answered. It must not be sent earlier, because some servers close the session of
    /// a client that sends a request before it has authenticated.
    private mutating func askForConfirmation() {
        guard keepAlive.takeConfirmationRequest() else { return }
        requests.write(xid: ReservedXid.confirmation, PingConfirmation.question)
    }

    /// Asks the server to remove a watch that has no watchers left. Server-side watches end with the connection, so a
    /// disconnected client has nothing to remove.
    private mutating func removeAtServer(_ unwanted: (path: NodePath, removal: WatchRemoval), now: Instant) {
        guard case .established = phase else { return }
        requests.send(.removeWatches(path: unwanted.path, type: unwanted.removal.rawValue), for: .discard, now: now)
    }

    // MARK: Connection attempts

    private func attemptDeadline(isResolved: Bool, now: Instant) -> Instant {
        servers.deadline(
            timeoutMilliseconds: timeoutMilliseconds, hasSession: wasEstablished, isResolved: isResolved, now: now)
    }

    private mutating func beginAttempt(now: Instant) {
        phase = .resolving(deadline: attemptDeadline(isResolved: false, now: now))
        let host = servers.nextHost(now: now)
        journal.record(.connecting, host)
        actions.append(.resolve(attempt: servers.attempt, host))
    }

    private mutating func tryNextAddress(now: Instant) {
        guard let address = servers.nextAddress() else { return attemptFailed(now: now) }
        link &+= 1
        phase = .connecting(deadline: attemptDeadline(isResolved: true, now: now))
        actions.append(.connect(link: link, address: address))
        hangDetector.dialled(others: servers.alternativeCount, now: now)
    }

    private mutating func attemptFailed(now: Instant) {
        hangDetector.stop()
        servers.attemptFailed()
        requests.inferredLimit.connectionAttemptFailed()
        scheduleAttempt(now: now)
    }

    private mutating func scheduleAttempt(now: Instant) {
        let delay = servers.nextDelayMilliseconds()
        if delay > 0 { phase = .waiting(until: now.advanced(byMilliseconds: delay)) } else { beginAttempt(now: now) }
    }

    // MARK: The handshake

    /// Whether the session timeout has been negotiated. A timeout from a read-only server does not count, because a
    /// session created there is discarded on reconnecting.
    private var isTimeoutSettled: Bool { wasEstablished && hasSeenQuorum }

    /// Handles the server's reply to the connect request.
    private mutating func handshakeAnswered(_ response: ConnectResponse, sentAt: Instant, now: Instant) {
        guard response.timeoutMilliseconds > 0 else {
            let reason = "the server says that session \(identity.session) has expired"
            return end(SessionEnd(.expired, reason: reason))
        }
        guard identity.session == .none || identity.session == response.session else {
            // The client must never switch to a new session without telling the user.
            let reason = "the server returned a session other than \(identity.session)"
            return end(SessionEnd(.expired, reason: reason))
        }
        guard response.readOnly != true || options.allowsReadOnly else {
            return abortHandshake("the server is read-only", now: now)
        }
        if options.login == nil, !options.usesKerberos {
            establish(response, sentAt: sentAt, now: now)
        } else {
            beginLogin(response)
        }
    }

    private mutating func establish(_ response: ConnectResponse, sentAt: Instant, now: Instant) {
        let (readOnly, askedTimeout) = (response.readOnly ?? false, timeoutMilliseconds)
        identity = SessionIdentity(session: response.session, password: response.password)
        // Keep the shortest timeout. Apache ZooKeeper renegotiates it on each connection,
        // but their next leader reverts to the session's original timeout.
        keepAlive.timeoutMilliseconds =
            isTimeoutSettled ? min(timeoutMilliseconds, response.timeoutMilliseconds) : response.timeoutMilliseconds
        hold.connected(timeoutMilliseconds: timeoutMilliseconds)
        hangDetector.established(askedAt: sentAt, now: now)
        servers.established()
        phase = .established(since: now)
        decoder.maximumBytes = options.maximumAnswerBytes
        if readOnly {
            setStatus(.readOnly)
            probe.start(now: now)
        } else {
            hold.proved(sentAt: sentAt)
            setStatus(wasEstablished && hasSeenQuorum ? .reconnected : .connected)
            hasSeenQuorum = true
        }
        wasEstablished = true
        journal.established(status, at: servers.current)
        journal.granted(timeoutMilliseconds: timeoutMilliseconds, insteadOf: askedTimeout)
        keepAlive.established(wantsConfirmation: !readOnly, now: now)
        restoreSessionState(now: now)
    }

    /// Sends the credentials, then the watches, then the queued requests on a new connection. This order ensures that
    /// no request runs with fewer permissions and that no watch misses an event.
    private mutating func restoreSessionState(now: Instant) {
        for credential in authentication.sendAll() { writeAuthentication(credential) }
        let chunks = watches.rearm(since: lastZxidAnswered)
        if !chunks.isEmpty || requests.hasQueued { askForConfirmation() }
        for chunk in chunks { arm(chunk) }
        while let sent = requests.sendQueued(now: now) { if let interest = sent.interest { watches.expect(interest) } }
    }

    /// Asks the server to restore the watches in `chunk`.
    private mutating func arm(_ chunk: SetWatches) { requests.write(xid: ReservedXid.setWatches, .setWatches(chunk)) }

    private mutating func writeAuthentication(_ credential: SessionCredential) {
        requests.write(xid: ReservedXid.auth, .auth(scheme: credential.scheme, credential: credential.secret))
    }

    private mutating func abortHandshake(_ reason: String, now: Instant) {
        journal.attemptFailed(at: servers.current, reason)
        actions.append(.disconnect(link: link))
        tryNextAddress(now: now)
    }

    // MARK: Connection loss and the end of the session

    /// Closes the established connection from the client's side, and reconnects unless the session is closing.
    private mutating func dropConnection(_ reason: String, now: Instant) {
        actions.append(.disconnect(link: link))
        if case .closing = phase { end(.closedByClient, disconnecting: false) } else { lost(reason, now: now) }
    }

    /// Fails the requests in flight on a lost connection, and starts to reconnect.
    ///
    /// - Parameter byServer: whether the server closed the connection, which may mean that a request was too large.
    private mutating func lost(_ reason: String, byServer: Bool = false, now: Instant) {
        guard case .established(let since) = phase else { return }
        // Retry the same server first if it confirms pings, which identifies a Conclave server. Such a server closes
        // its busy connections when it loses its leader, and lets clients wait for the next leader. Another server in
        // the list may be the failed leader, and may hang.
        servers.lost(afterMilliseconds: now.milliseconds(since: since), mayReturn: byServer && hold.isConfirming)
        keepAlive.beginSearch(now: now)
        clearConnection()
        setStatus(.suspended)
        journal.connectionLost(reason)
        // The server reads setWatches first. While that is unanswered, an oversized later request cannot be the cause.
        requests.connectionLost(reason, suspectsLength: byServer && !watches.isRearming, now: now, into: &actions)
        watches.connectionLost(byServer: byServer)
        for watcher in watches.removeOptional() { actions.append(.endWatch(watcher, .connectionLoss)) }
        if servers.hasAddressesLeft { tryNextAddress(now: now) } else { scheduleAttempt(now: now) }
    }

    private mutating func clearConnection() {
        // Change the connection number, so that late events from the old connection are ignored.
        link &+= 1
        decoder = FrameDecoder(maximumBytes: Self.handshakeBytes)
        probe.stop()
        hangDetector.stop()
        authentication.connectionLost()
    }

    /// Ends the session, failing every pending request and ending every watch. Later calls have no effect.
    private mutating func end(_ end: SessionEnd, disconnecting: Bool = true) {
        if case .over = phase { return }
        switch phase {
        case .connecting, .handshaking, .established, .closing:
            if disconnecting { actions.append(.disconnect(link: link)) }
        case .idle, .waiting, .resolving, .over: break
        }
        phase = .over(end)
        clearConnection()
        hold.end()
        setStatus(.over(end))
        journal.ended(end)
        requests.failAll(end, into: &actions)
        actions += authentication.takeWaiters().map { .complete($0, .failed(end.failure(wasSent: false))) }
        for watcher in watches.removeAll() { actions.append(.endWatch(watcher, end.code)) }
    }

    private mutating func setStatus(_ new: SessionStatus) {
        status = new
        actions.append(.changed(new))
    }

    // MARK: SASL login

    /// Starts the SASL login, which is part of the handshake. The session does not count as connected, and sends no
    /// other request, until client and server have authenticated each other. A failed login ends the session.
    ///
    /// Source: ClientProtocol.md, section 10.1.
    private mutating func beginLogin(_ response: ConnectResponse) {
        login = PendingLogin(response: response)
        decoder.maximumBytes = Self.handshakeBytes + FrameLimit.loginTokenBytes
        if options.usesKerberos { askKerberos([]) } else { sendToken([]) }
    }

    private mutating func loginAnswered(_ reader: inout ByteReader, sentAt: Instant, now: Instant) throws(DecodingError)
    {
        let header = try ReplyHeader(from: &reader)
        guard let pending = login, header.xid == pending.xid else {
            throw .invalid("answer \(header.xid) during SASL")
        }
        guard header.error == .ok else { return failLogin("the server refused the login") }
        if pending.isProven { return establish(pending.response, sentAt: sentAt, now: now) }
        guard let token = try reader.readBuffer() else {
            return failLogin("the server offers no SASL, or has refused the login")
        }
        guard let credentials = options.login else { return askKerberos(token) }
        if let confirmation = pending.confirmation {
            guard token == confirmation else { return failLogin("the server does not know the password") }
            return establish(pending.response, sentAt: sentAt, now: now)
        }
        do {
            let conversation = DigestMD5(.clients, secret: options.loginSecret, serial: UInt64(link))
            let answer = try conversation.respond(to: token, as: credentials)
            login?.confirmation = answer.confirmation
            sendToken(answer.response)
        } catch {
            failLogin(error.description)
        }
    }

    /// Ends the session because the server rejects unauthenticated clients.
    private mutating func authenticationRequired() {
        let reason =
            "the server rejects sessions without authentication: it wants a certificate (options.tls, --tls-cert), "
            + "or SASL or a digest (options.credentials, --auth)"
        end(SessionEnd(.authenticationFailed, reason: reason))
    }

    private mutating func askKerberos(_ token: [UInt8]) {
        login?.xid = nil
        actions.append(.kerberos(link: link, host: servers.current.host, token: token))
    }

    private mutating func sendToken(_ token: [UInt8]) {
        let xid = requests.takeXid()
        login?.xid = xid
        requests.write(xid: xid, .sasl(token: token))
    }

    private mutating func failLogin(_ reason: String) {
        end(SessionEnd(.authenticationFailed, reason: "SASL with \(servers.current): \(reason)"))
    }

    // MARK: Reading frames

    /// Returns whether `bytes` is exactly one heartbeat reply, judging by its length prefix and its xid.
    private func isHeartbeat(_ bytes: Span<UInt8>) -> Bool {
        guard (8..<64).contains(bytes.count), bytes[7] == UInt8(truncatingIfNeeded: ReservedXid.heartbeat) else {
            return false
        }
        return bytes[4] == 0xFF && Int(bytes[3]) == bytes.count - 4 && bytes.count == decoder.pendingBytes
    }

    /// Decodes and handles the next frame. Returns `false` if no complete, valid frame is buffered.
    @inline(__always)
    private mutating func takeFrame(now: Instant) -> Bool {
        do throws(FramingError) {
            guard let frame = try decoder.nextFrame() else { return false }
            handle(frame, now: now)
            return true
        } catch {
            if case .tooLong(let length) = error, !isHandshaking { return skipOversizedReply(Int(length), now: now) }
            // A TLS alert starts with its record type (0x15) and major version (3), which were read here as a length.
            if case .tooLong(let length) = error, length >> 16 == 0x1503 {
                protocolViolated("the server speaks TLS on this port (options.tls, --tls-ca)", now: now)
            } else {
                protocolViolated("the server sent an invalid frame length: \(error)", now: now)
            }
            return false
        }
    }

    /// Skips a reply that exceeds the client's size limit, reading only its header. The matching request fails, but the
    /// connection stays usable.
    ///
    /// - Returns: `false` if the header is incomplete or invalid.
    private mutating func skipOversizedReply(_ length: Int, now: Instant) -> Bool {
        guard let head = decoder.skipFrame(keeping: Self.replyHeaderBytes) else { return false }
        var reader = ByteReader(decoder.buffer, in: head)
        guard let header = try? ReplyHeader(from: &reader), header.xid > 0 else {
            protocolViolated("the server sent a message of \(length) bytes that matches no request", now: now)
            return false
        }
        answered(header, &reader, tooLong: length, now: now)
        return true
    }

    private static let replyHeaderBytes = 16

    private mutating func handle(_ frame: Range<Int>, now: Instant) {
        var reader = ByteReader(decoder.buffer, in: frame)
        do throws(DecodingError) {
            if case .handshaking(let sentAt, _) = phase {
                if login != nil { return try loginAnswered(&reader, sentAt: sentAt, now: now) }
                return handshakeAnswered(try ConnectResponse(from: &reader), sentAt: sentAt, now: now)
            }
            let header = try ReplyHeader(from: &reader)
            if header.xid < 0, header.error == .saslRequired { return authenticationRequired() }
            switch header.xid {
            case ReservedXid.notification: notified(try WatcherEvent(from: &reader), header)
            case ReservedXid.ping: pingAnswered(header, now: now)
            case ReservedXid.auth: authenticationAnswered(header, reader, now: now)
            case ReservedXid.setWatches: setWatchesAnswered(header, reader, now: now)
            case ReservedXid.confirmation: confirmationAnswered(header, reader, now: now)
            case ReservedXid.heartbeat: heartbeatAnswered(now: now)
            default: answered(header, &reader, tooLong: nil, now: now)
            }
        } catch {
            protocolViolated("the server sent a message that cannot be read: \(error)", now: now)
        }
    }

    /// Drops the connection after a protocol violation, because no further data on it can be trusted.
    private mutating func protocolViolated(_ reason: String, now: Instant) {
        if isHandshaking { abortHandshake(reason, now: now) } else { dropConnection(reason, now: now) }
    }

    // MARK: Replies to ordinary requests

    /// Matches a reply with the oldest request in flight, and completes that request.
    ///
    /// - Parameter tooLong: the length of the reply if it was oversized and only its header was read, otherwise `nil`.
    private mutating func answered(_ header: ReplyHeader, _ reader: inout ByteReader, tooLong: Int?, now: Instant) {
        guard let request = requests.match(xid: header.xid) else {
            let expected = requests.sent.first.map { String($0.xid) } ?? "none"
            return dropConnection("reply out of order: found xid \(header.xid), expected \(expected)", now: now)
        }
        recordReplyZxid(header.zxid)
        hasBeenAnswered = true
        hangDetector.answered(sentAt: request.sentAt, now: now)
        if request.operation.reachesLeader, !isReadOnly, LeaderProof.isGiven(by: header, reader, to: request.operation)
        {
            hold.answered(sentAt: request.sentAt, now: now)
            keepAlive.writeProved(sentAt: request.sentAt)
        }
        if header.error == .badArguments, let refusal = SizeRefusal(header, reader) {
            return refused(request, refusal, now: now)
        }
        requests.inferredLimit.answered(request.bytes)
        if let interest = request.interest {
            registerWatch(interest, header.error, isWanted: request.purpose == .caller && tooLong == nil, now: now)
        }
        switch request.purpose {
        case .discard: break
        case .nextRead: if header.error != .ok { requests.refuseNextRead(header.error, into: &actions) }
        case .caller:
            if let tooLong, header.error == .ok {
                let reason = SizeLimitMessage.answer(tooLong, limit: options.maximumAnswerBytes)
                requests.fail(request, RequestFailure(tooLong: reason), into: &actions)
            } else {
                actions.append(request.completion(header, &reader))
            }
        case .removal(let path, let removal):
            if header.error == .ok {
                for watcher in watches.removed(removal, at: path) { actions.append(.endWatch(watcher, .noWatcher)) }
            }
            actions.append(request.completion(header, &reader))
        case .close: return end(.closedByClient)
        }
        if header.error == .sessionExpired { serverReportedExpiry() }
        if header.error == .saslRequired { authenticationRequired() }
    }

    /// Ends the session. Once a server has the request to close, it may report an expiry in answer to earlier requests.
    private mutating func serverReportedExpiry() {
        if case .closing = phase { end(.closedByClient) } else { end(.expiredAtServer) }
    }

    /// Fails a request that the server rejected as too large. The connection stays open.
    private mutating func refused(_ request: SentRequest, _ refusal: SizeRefusal, now: Instant) {
        if let interest = request.interest { registerWatch(interest, .badArguments, isWanted: false, now: now) }
        let failure = RequestFailure(tooLong: SizeLimitMessage.forServer(refusal, sentBytes: request.bytes))
        requests.fail(request, failure, into: &actions)
    }

    private mutating func registerWatch(
        _ interest: WatchInterest, _ error: ZooKeeperError.Code, isWanted: Bool, now: Instant
    ) {
        watches.answered(interest, error, isWanted: isWanted)
        if let unwanted = watches.takeUnwanted(at: interest.path) { removeAtServer(unwanted, now: now) }
    }

    /// Records the zxid of a reply. Unlike a watch event, a reply implies that the client has been told of all watched
    /// changes up to that zxid.
    private mutating func recordReplyZxid(_ zxid: Zxid) {
        guard zxid > lastZxidAnswered else { return }
        lastZxidAnswered = zxid
        if zxid > lastZxidSeen { lastZxidSeen = zxid }
    }

    // MARK: Watch events and replies with reserved xids

    private mutating func notified(_ event: WatcherEvent, _ header: ReplyHeader) {
        // Leave `lastZxidAnswered` unchanged, because other events of the same transaction may still be in flight.
        lastZxidSeen = max(lastZxidSeen, header.zxid)
        // Ignore the remaining event types, which client libraries use only internally.
        guard let kind = WatchEvent.Kind(rawValue: event.type & ~EarlyRelease.eventFlag) else { return }
        let isEarly = event.type & EarlyRelease.eventFlag != 0
        let watchers = isEarly ? watches.announced(at: event.path) : watches.fired(kind, at: event.path)
        guard !watchers.isEmpty else { return }
        let zxid = header.zxid > .zero ? header.zxid : nil
        let seen = WatchEvent(kind, path: chroot.visible(event.path).text, zxid: zxid)
        for watcher in watchers { actions.append(.fire(watcher, seen)) }
    }

    private mutating func pingAnswered(_ header: ReplyHeader, now: Instant) {
        guard let sentAt = keepAlive.pingAnswered() else { return dropConnection("unexpected ping reply", now: now) }
        hasBeenAnswered = true
        // Only a successful reply extends the hold window. A reply may instead report that the session has expired.
        if header.error == .sessionExpired { serverReportedExpiry() }
        if header.error == .ok, !isReadOnly { hold.answered(sentAt: sentAt, now: now) }
    }

    /// Only Conclave's servers hold a ping back for their leader. Reconnecting to the same server would not help.
    private var mayLeaveLaggingServer: Bool { hold.isConfirming && servers.alternativeCount > 0 }

    private mutating func heartbeatAnswered(now: Instant) {
        guard let sentAt = hangDetector.heartbeatAnswered(now: now) else {
            return dropConnection("unexpected heartbeat reply", now: now)
        }
        if keepAlive.provesLag(heartbeatSentAt: sentAt, now: now), mayLeaveLaggingServer {
            dropConnection("the server cannot get its leader to confirm the session", now: now)
        }
    }

    /// Handles the reply to the ``PingConfirmation`` request. Any reply other than the expected one means that the
    /// server does not confirm pings.
    private mutating func confirmationAnswered(_ header: ReplyHeader, _ body: ByteReader, now: Instant) {
        guard keepAlive.confirmationAnswered() else {
            return dropConnection("unexpected reply: no such request is pending", now: now)
        }
        if PingConfirmation.isGiven(header, body) { hold.confirmed() }
    }

    private mutating func authenticationAnswered(_ header: ReplyHeader, _ body: ByteReader, now: Instant) {
        guard let answer = authentication.answered() else {
            return dropConnection("unexpected auth reply", now: now)
        }
        guard header.error == .ok else {
            let refusal = SizeRefusal(header, body).map { SizeLimitMessage.forServer($0, sentBytes: $0.bytes) }
            let reason = refusal ?? "the server refused the credentials (\(header.error))"
            if let waiter = answer.waiter {
                let outcome = refusal.map { RequestOutcome.failed(RequestFailure(tooLong: $0, .authenticationFailed)) }
                actions.append(.complete(waiter, outcome ?? .refused(.authenticationFailed)))
            }
            return end(SessionEnd(.authenticationFailed, reason: reason))
        }
        if let waiter = answer.waiter { actions.append(.complete(waiter, .reply(.none))) }
    }

    private mutating func setWatchesAnswered(_ header: ReplyHeader, _ body: ByteReader, now: Instant) {
        guard let chunk = watches.rearmAnswered() else {
            return dropConnection("unexpected setWatches reply", now: now)
        }
        recordReplyZxid(header.zxid)
        if header.error == .ok { return }
        guard let refusal = SizeRefusal(header, body), refusal.limit < chunk.frameBytes else {
            return dropConnection("the server did not restore the watches (\(header.error))", now: now)
        }
        // Resend the watches in smaller requests with the original zxid, so that the server reports all changes since
        // then.
        let (parts, gone) = watches.divide(chunk, limitBytes: refusal.limit)
        for part in parts { arm(part) }
        for watcher in gone { actions.append(.endWatch(watcher, .badArguments)) }
    }

    // MARK: Timers

    private var phaseDeadline: Instant {
        switch phase {
        case .idle, .over: return .distantFuture
        case .waiting(let until): return until
        case .resolving(let deadline), .connecting(let deadline), .handshaking(_, let deadline), .closing(let deadline):
            return deadline
        case .established:
            let heartbeat = mayLeaveLaggingServer ? keepAlive.heartbeatDeadline : .distantFuture
            let next = min(keepAlive.readDeadline, keepAlive.pingDeadline, heartbeat)
            return min(next, requests.answerDeadline, probe.dueAt ?? .distantFuture)
        }
    }

    /// The deadline for reaching a server: the connect timeout for the first connection, and afterwards the time at
    /// which the session counts as expired.
    private var searchDeadline: Instant {
        switch phase {
        case .idle, .established, .closing, .over: return .distantFuture
        case .waiting, .resolving, .connecting, .handshaking: break
        }
        // A session that only read-only servers have seen cannot expire.
        if wasEstablished { return hasSeenQuorum ? keepAlive.expiry : .distantFuture }
        return keepAlive.searchBegan.advanced(byMilliseconds: options.connectTimeoutMilliseconds)
    }

    private mutating func tickEstablished(now: Instant) {
        if now >= keepAlive.readDeadline {
            return dropConnection("nothing was heard for \(keepAlive.readTimeoutMilliseconds) ms", now: now)
        }
        if now >= requests.answerDeadline { return dropConnection("a request was not answered in time", now: now) }
        if now >= keepAlive.pingDeadline {
            askForConfirmation()
            requests.write(xid: ReservedXid.ping, .ping)
            keepAlive.sentPing(now: now)
        }
        if mayLeaveLaggingServer, now >= keepAlive.heartbeatDeadline {
            keepAlive.asked(now: now)
            if hangDetector.beginHeartbeat(now: now) { writeHeartbeat() }
        }
        if let due = probe.dueAt, now >= due, let host = probe.take(from: servers.hosts) {
            actions.append(.probe(host))
        }
    }

    private mutating func writeHeartbeat() { requests.write(xid: ReservedXid.heartbeat, PingConfirmation.question) }

    private mutating func tickSearch(now: Instant) {
        guard now >= searchDeadline else { return }
        if wasEstablished {
            let silence = now.milliseconds(since: keepAlive.lastHeardAt)
            let reason =
                "no server was reached for \(silence) ms, so the session must have expired (\(journal.lastFailure))"
            end(SessionEnd(.expired, reason: reason))
        } else {
            let limit = options.connectTimeoutMilliseconds
            let detail = journal.lastFailure.isEmpty ? "" : ": " + journal.lastFailure
            let reason = "could not establish a session within \(limit) ms\(detail)"
            end(SessionEnd(.unreachable, reason: reason))
        }
    }

    private mutating func tickHangDetector(now: Instant) {
        guard now >= hangDetector.deadline else { return }
        // Send no heartbeat before the first reply, because some servers close the session of a client that sends a
        // request before authenticating. The interval grows with the session timeout, because large fleets use long
        // timeouts.
        let idle = isEstablished && hasBeenAnswered ? Int64(timeoutMilliseconds) / 25 : nil
        let awaitsAnswer = !isEstablished || sentCount > 0 || keepAlive.awaitsPing || watches.isRearming
        switch hangDetector.tick(awaitsAnswer: awaitsAnswer, idleMilliseconds: idle, now: now) {
        case nil: break
        case .heartbeat: writeHeartbeat()
        case .check(let id, 0): actions.append(.check(id: id, nil))
        case .check(let id, let step): actions.append(.check(id: id, servers.hosts.other(step) ?? servers.current))
        case .leave(let step):
            let other = servers.hosts.other(step)
            let reason =
                "\(servers.current) does not answer; moving to \(other?.description ?? "another of its addresses")"
            servers.leave(for: other, isEstablished: isEstablished, now: now)
            if isEstablished { dropConnection(reason, now: now) } else { abortHandshake(reason, now: now) }
        }
    }
}
