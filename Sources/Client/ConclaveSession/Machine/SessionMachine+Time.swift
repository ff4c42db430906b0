import ConclaveCore
import ConclaveWire

extension SessionMachine {
    /// The time at which the driver must next call ``tick(now:)``, or `.distantFuture` if no timer is running.
    package var nextDeadline: Instant {
        let lapse = hold.validUntil > lapseReported ? hold.validUntil : .distantFuture
        return min(min(phaseDeadline, searchDeadline, hangs.deadline), requests.queueDeadline, lapse)
    }

    private var phaseDeadline: Instant {
        switch phase {
        case .idle, .over: return .distantFuture
        case .waiting(let until): return until
        case .resolving(let deadline), .connecting(let deadline), .handshaking(_, let deadline), .closing(let deadline):
            return deadline
        case .established:
            let next = min(keepAlive.readDeadline, keepAlive.pingDeadline)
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
            if now >= deadline { breakHandshake("\(servers.current) did not answer in time", now: now) }
        case .closing(let deadline): if now >= deadline { return end(.closedByClient) }
        case .established: tickEstablished(now: now)
        }
        tickHangs(now: now)
        tickSearch(now: now)
        requests.expireQueued(now: now, into: &actions)
        if hold.validUntil > lapseReported, now >= hold.validUntil {
            lapseReported = hold.validUntil
            actions.append(.holdLapsed)
            journal.holdLapsed()
        }
    }

    private mutating func tickEstablished(now: Instant) {
        if now >= keepAlive.readDeadline {
            return breakConnection("nothing was heard for \(keepAlive.readTimeoutMilliseconds) ms", now: now)
        }
        if now >= requests.answerDeadline { return breakConnection("a request was not answered in time", now: now) }
        if now >= keepAlive.pingDeadline {
            requests.write(xid: ReservedXid.ping, .ping)
            keepAlive.sentPing(now: now)
        }
        if let due = probe.dueAt, now >= due, let host = probe.take(from: servers.hosts) {
            actions.append(.probe(host))
        }
    }

    private mutating func tickSearch(now: Instant) {
        guard now >= searchDeadline else { return }
        if wasEstablished {
            let silence = now.milliseconds(since: keepAlive.lastHeardAt)
            let reason =
                "no server was reached for \(silence) ms, so that the session must have expired (\(journal.lastFailure))"
            end(SessionEnd(.expired, reason: reason))
        } else {
            let limit = options.connectTimeoutMilliseconds
            let detail = journal.lastFailure.isEmpty ? "" : ": " + journal.lastFailure
            let reason = "could not establish a session within \(limit) ms\(detail)"
            end(SessionEnd(.unreachable, reason: reason))
        }
    }


    /// How long a driver waits for the answer to a ``SessionAction/check(id:_:)``.
    package static var checkMilliseconds: Int64 { HangDetector.longestCheckMilliseconds }

    /// Handles a server's response to a ``SessionAction/check(id:_:)`` action.
    package mutating func checked(_ id: UInt32, now: Instant) {
        hangs.checked(id, sentBytes: requests.sent.sum(of: \.bytes), now: now)
    }

    private mutating func tickHangs(now: Instant) {
        guard now >= hangs.deadline else { return }
        // Send no heartbeat before the first reply, because some servers close the session of a client that sends a
        // request before authenticating. The interval grows with the session timeout, because large fleets use long
        // timeouts.
        let idle = isEstablished && hasBeenAnswered ? Int64(timeoutMilliseconds) / 25 : nil
        let awaitsAnswer = !isEstablished || requests.sent.count > 0 || keepAlive.awaitsPing || watches.isRearming
        switch hangs.tick(awaitsAnswer: awaitsAnswer, idleMilliseconds: idle, now: now) {
        case nil: break
        case .heartbeat: requests.write(xid: ReservedXid.heartbeat, PingConfirmation.question)
        case .check(let id, 0): actions.append(.check(id: id, nil))
        case .check(let id, let step): actions.append(.check(id: id, servers.hosts.other(step) ?? servers.current))
        case .leave(let step):
            let other = servers.hosts.other(step)
            let reason =
                "\(servers.current) does not answer, while \(other?.description ?? "another of its addresses") does"
            servers.leave(for: other, isEstablished: isEstablished, now: now)
            if isEstablished { breakConnection(reason, now: now) } else { breakHandshake(reason, now: now) }
        }
    }
}
