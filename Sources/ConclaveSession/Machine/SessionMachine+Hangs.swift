import ConclaveCore
import ConclaveWire

/// Leaving a server that hangs; see ``HangDetector``.
extension SessionMachine {
    /// How long a driver waits for the answer to a ``SessionAction/check(id:_:)``.
    package static var checkMilliseconds: Int64 { HangDetector.longestCheckMilliseconds }

    /// A server has answered a ``SessionAction/check(id:_:)``.
    package mutating func checked(_ id: UInt32, now: Instant) {
        hangs.checked(id, sentBytes: sent.sum(of: \.bytes), now: now)
    }

    /// Whether there is somewhere else to go: the other hosts, or the other addresses of the only one.
    mutating func watchForHang(now: Instant) {
        hangs.dialled(others: hosts.count > 1 ? hosts.count - 1 : min(addressCount - 1, 1), now: now)
    }

    mutating func tickHangs(now: Instant) {
        guard now >= hangs.deadline else { return }
        var isEstablished = false
        if case .established = phase { isEstablished = true }
        // Some servers end the session of a client that asks before it has proven who it is. Long timeouts are for large fleets.
        let idle = isEstablished && hasBeenAnswered ? Int64(timeoutMilliseconds) / 25 : nil
        let awaitsAnswer = !isEstablished || sent.count > 0 || !pings.isEmpty || !rearming.isEmpty
        switch hangs.tick(awaitsAnswer: awaitsAnswer, idleMilliseconds: idle, now: now) {
        case nil: break
        case .heartbeat: output.writeRequestFrame(xid: ReservedXid.heartbeat, PingConfirmation.question)
        case .check(let id, 0): actions.append(.check(id: id, nil))
        case .check(let id, let step): actions.append(.check(id: id, hosts.other(step) ?? hosts.current))
        case .leave(let step): leave(for: hosts.other(step), isEstablished: isEstablished, now: now)
        }
    }

    /// - Parameter other: `nil` for another address of the same host.
    private mutating func leave(for other: HostAddress?, isEstablished: Bool, now: Instant) {
        let reason =
            "\(hosts.current) does not answer, while \(other.map { "\($0)" } ?? "another of its addresses") does"
        if let other {
            hosts.replace(with: other, now: now)
            addresses = []
        } else if isEstablished {
            addresses = (0..<addressCount).filter { $0 != address }.shuffled(using: &random)
        }
        if isEstablished { breakConnection(reason, now: now) } else { breakHandshake(reason, now: now) }
    }
}
