import ConclaveCore
import ConclaveWire

extension SessionMachine {
    // MARK: Events

    /// Takes a request: it goes out at once on an established connection and waits for one otherwise.
    ///
    /// Paths carry the chroot. The answer comes as a `complete` action, exactly once, unless the request is cancelled.
    /// - Parameter isLatest: a sync goes directly in front of it, on the same connection; if that fails, so does the request.
    /// - Throws: if the session is over, a limit is reached or the request is longer than a frame may be; nothing is
    ///   kept then.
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

    /// Takes a request to remove watches; its watchers end when the server agrees.
    package mutating func removeWatches(
        _ removal: WatchRemoval, at path: NodePath, now: Instant
    ) throws(RequestFailure) -> RequestID {
        try enqueue(.removeWatches(path: path, type: removal.rawValue), for: .removal(path, removal), nil, now: now)
    }

    /// Takes a credential: it is proven now and on every later connection. The answer survives a lost connection.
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

    /// The caller of a request has gone.
    /// - Returns: whether the request has been sent, so that it may still take effect; `nil` if it is not known any
    ///   more.
    package mutating func cancel(_ id: RequestID) -> Bool? {
        requests.cancel(id) ?? (authentication.forget(id) ? true : nil)
    }

    /// Ends the session in order: the server is told and everything sent before is answered first.
    ///
    /// Nothing is believed from here on: the session may be over for all others before the answer is here.
    package mutating func close(now: Instant) {
        switch phase {
        case .idle, .waiting, .resolving, .connecting, .handshaking: end(.closedByClient)
        case .established:
            // Bounded: nobody waits longer for a server that does not answer.
            phase = .closing(deadline: now.advanced(byMilliseconds: min(keepAlive.readTimeoutMilliseconds, 3_000)))
            hold.end()
            hangs.stop()
            requests.send(.closeSession, for: .close, now: now)
        case .closing, .over: break
        }
    }

    /// Ends without telling the server: for a driver whose process cannot go on.
    package mutating func abandon(reason: String) { end(SessionEnd(.closed, reason: reason)) }

    /// A number for a watcher that a request is going to arm.
    package mutating func takeWatcherID() -> WatcherID { watches.takeID() }

    /// A watcher is not interested any more. The server is told when it was the last of its kind at the path.
    package mutating func drop(_ watcher: WatcherID, now: Instant) {
        if let unwanted = watches.drop(watcher) { removeAtServer(unwanted, now: now) }
    }

    // MARK: Sending

    /// Why no request is taken, if none is.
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

    /// Tells the server that nobody listens any more. Without a connection there is nothing to remove.
    mutating func removeAtServer(_ unwanted: (path: NodePath, removal: WatchRemoval), now: Instant) {
        guard case .established = phase else { return }
        requests.send(.removeWatches(path: unwanted.path, type: unwanted.removal.rawValue), for: .nobody, now: now)
    }
}
