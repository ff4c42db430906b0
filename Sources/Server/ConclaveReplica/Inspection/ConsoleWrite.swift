import ConclaveCore
import ConclaveWire

/// Performs a write for the web console through a temporary client session, so that ACLs, quotas, auditing and
/// forwarding to the leader all apply.
package enum ConsoleWrite {
    /// - Parameter session: an existing session to take over, as a reconnecting client would. Like a new session, it is
    ///   closed afterwards.
    /// - Returns: the id of an internal connection that has no socket.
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

    /// Returns the write's outcome: `.unreachable` if no session was established, `.connectionLoss` if the outcome is
    /// unknown, and `nil` while the write is in progress.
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
        // Ignoring decoding errors is safe, because the machine wrote these frames, so each is either valid or absent.
        guard (try? decoder.nextFrame()) != nil else { return .unreachable }
        guard let frame = try? decoder.nextFrame() else { return .connectionLoss }
        var reader = ByteReader(decoder.buffer, in: frame)
        guard let header = try? ReplyHeader(from: &reader) else { return .connectionLoss }
        // A failed multi reports its error in the body instead of the header. No other reply's body parses as a list of
        // failures.
        guard header.error == .ok, let results = try? reader.readMultiResults(), case .failed? = results.first else {
            return header.error
        }
        for case .failed(let code) in results where code != .ok { return code }
        return .ok
    }
}
