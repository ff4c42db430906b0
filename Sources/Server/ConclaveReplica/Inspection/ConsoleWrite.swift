import ConclaveCore
import ConclaveWire

/// A write of the console. It is sent as a client would, in a session of its own: ACLs, quotas, the audit log and the leader all apply.
package enum ConsoleWrite {
    /// - Parameter session: one to take over, as its client would after a lost connection. It is closed like a new one.
    /// - Returns: a connection without a socket.
    package static func begin(
        _ request: ClientRequest?, in session: SessionID = .none, of caller: AdminCaller, at moment: Moment,
        _ replica: inout ReplicaMachine
    ) -> ConnectionID {
        let id = replica.connectionOpened(
            peer: caller.address + ":0", peerAddress: caller.address, identities: caller.identities, at: moment)
        var frames = ByteWriter()
        frames.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: .zero, timeoutMilliseconds: 10_000, session: session,
                password: SessionPassword.make(for: session), readOnly: false))
        if let request { frames.writeRequestFrame(xid: 1, request) }
        frames.writeRequestFrame(xid: 2, .closeSession)
        let bytes = frames.bytes
        replica.received(bytes.span, on: id, at: moment)
        return id
    }

    /// - Returns: the outcome; `.unreachable` if it got no session, `.connectionLoss` if it is unknown, `nil` while it is under way.
    package static func end(
        _ id: ConnectionID, abandoning: Bool, at moment: Moment, _ replica: inout ReplicaMachine
    ) -> ZooKeeperError.Code? {
        if !abandoning, let slot = replica.member.server.connections.slot(of: id),
            !replica.member.server.connections[slot].isClosing
        {
            return nil
        }
        defer { replica.handle(.closed, on: id, at: moment) }
        var decoder = FrameDecoder(maximumBytes: Limits.answer.value)
        replica.flush(id) { bytes, _ in decoder.append(bytes.span) }
        // The machine has written the frames: they are whole, or missing.
        guard (try? decoder.nextFrame()) != nil else { return .unreachable }
        guard let frame = try? decoder.nextFrame() else { return .connectionLoss }
        var reader = ByteReader(decoder.buffer, in: frame)
        guard let header = try? ReplyHeader(from: &reader) else { return .connectionLoss }
        // A failed multi has no error in its header. No other reply begins as its list of failures does.
        guard header.error == .ok, let results = try? reader.readMultiResults(), case .failed? = results.first else {
            return header.error
        }
        for case .failed(let code) in results where code != .ok { return code }
        return .ok
    }
}
