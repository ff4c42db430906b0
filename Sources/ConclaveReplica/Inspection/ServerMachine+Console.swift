import ConclaveCore
import ConclaveTree
import ConclaveWire

/// What the console is told about a session.
package struct SessionReport: Sendable {
    package let timeoutMilliseconds: Int32
    /// `nil` if it is not connected to this server.
    package let connection: (peer: String, since: WallTime, requests: Int64, identities: [Identity])?
}

extension ServerMachine {
    /// Up to `limit` of the sessions that are connected here and as many of all, sorted. For display only: which ones they
    /// are depends on hashes.
    func someSessions(limit: Int) -> [SessionID] {
        Set(connectionOfSession.keys.prefix(limit)).union(tree.sessions.keys.prefix(limit)).sorted()
    }

    /// `nil` if there is no such session.
    func report(of session: SessionID) -> SessionReport? {
        let here = connectionOfSession[session].flatMap { slotIndex[$0] }.map { slots[$0] }
        guard let timeout = tree.sessions[session] ?? here?.sessionTimeoutMilliseconds else { return nil }
        return SessionReport(
            timeoutMilliseconds: timeout,
            connection: here.map { ($0.peer, $0.establishedWall, $0.statistics.received, $0.identities) })
    }

    // MARK: Writes

    /// Sends one request as a client would, in a session of its own: lists, quotas, the audit log and the leader all apply.
    ///
    /// - Returns: a connection without a socket, for ``endWrite(_:at:)``.
    package mutating func beginWrite(of caller: AdminCaller, _ request: ClientRequest, at moment: Moment)
        -> ConnectionID
    {
        let id = connectionOpened(peer: caller.address + ":0", peerAddress: caller.address, at: moment)
        guard let slot = slotIndex[id] else { preconditionFailure("connection \(id) has just been opened") }
        guard caller.identities.reduce(0, { $0 + $1.wireBytes }) <= options.sizes.identityBytes else {
            close(slot, .authenticationFailed)
            return id
        }
        slots[slot].identities = caller.identities
        slots[slot].isAdmitted = caller.isAdmitted(options)
        var frames = ByteWriter()
        frames.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 10_000, session: .none,
                password: [UInt8](repeating: 0, count: SessionPassword.byteCount), readOnly: false))
        frames.writeRequestFrame(xid: 1, request)
        frames.writeRequestFrame(xid: 2, .closeSession)
        let bytes = frames.bytes
        received(bytes.span, on: id, at: moment)
        return id
    }

    /// Whether nothing more will be answered.
    package func isWriteOver(_ id: ConnectionID) -> Bool { slotIndex[id].map { slots[$0].phase == .closing } ?? true }

    /// - Returns: the outcome of the request; `.unreachable` if it got no session, `.connectionLoss` if it is unknown.
    package mutating func endWrite(_ id: ConnectionID, at moment: Moment) -> ZooKeeperError.Code {
        defer { connectionClosed(id, at: moment) }
        var decoder = FrameDecoder(maximumBytes: options.answerBytes)
        takeOutput(of: id) { decoder.append($0) }
        // This machine has written the frames: they are whole, or missing.
        guard (try? decoder.nextFrame()) != nil else { return .unreachable }
        guard let frame = try? decoder.nextFrame() else { return .connectionLoss }
        var reader = ByteReader(decoder.buffer, in: frame)
        return (try? ReplyHeader(from: &reader))?.error ?? .connectionLoss
    }
}
