import ConclaveCore
import ConclaveWire

extension SessionMachine {
    // MARK: Calls from the user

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
            let reason = TooLong.forClient(credential.frameBytes, limit: options.maximumFrameBytes)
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
            hangs.stop()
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
        let id = try requests.submit(
            request, for: purpose, interest, isLatest: isLatest, isConnected: isEstablished, now: now)
        if isEstablished { noteSent(request.operation, interest, now: now) }
        return id
    }

    mutating func noteSent(_ operation: OperationCode, _ interest: WatchInterest?, now: Instant) {
        if let interest { watches.expect(interest) }
        if operation.reachesLeader { keepAlive.sentProof() }
    }

    /// Asks the server to remove a watch that has no watchers left. Server-side watches end with the connection, so a
    /// disconnected client has nothing to remove.
    mutating func removeAtServer(_ unwanted: (path: NodePath, removal: WatchRemoval), now: Instant) {
        guard case .established = phase else { return }
        requests.send(.removeWatches(path: unwanted.path, type: unwanted.removal.rawValue), for: .nobody, now: now)
    }
}
