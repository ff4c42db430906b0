import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// Dials peers, decides which connection to keep for each, and decodes the incoming messages.
extension ElectionLinks {
    /// The first two bytes of a TLS handshake (RFC 8446, section 5.1).
    private static let tlsRecord: [UInt8] = [22, 3]

    // MARK: Handshakes and messages

    /// Collects the handshake of an accepted connection and acts on it.
    mutating func receivedHandshake(_ bytes: Span<UInt8>, at place: Int, now: Instant) {
        let link = halfOpen[place].link
        // SAFETY: The pointer does not leave the closure.
        unsafe bytes.withUnsafeBufferPointer { unsafe halfOpen[place].bytes.append(contentsOf: $0) }
        // Check for TLS first, because its bytes would parse as the legacy handshake, which is only a server id.
        guard !halfOpen[place].bytes.starts(with: Self.tlsRecord) else {
            let reason = "a peer speaks TLS on the election port, and this server does not: compare sslQuorum"
            return refuse(halfOpen.remove(at: place).link, reason, now: now)
        }
        let received: (handshake: ElectionHandshake, count: Int)
        do {
            guard let whole = try ElectionHandshake.decode(halfOpen[place].bytes) else { return }
            received = whole
        } catch {
            refuse(
                halfOpen.remove(at: place).link, "a connection to the election port began with no handshake: \(error)",
                now: now)
            return
        }
        let rest = Array(halfOpen[place].bytes[received.count...])
        halfOpen.remove(at: place)
        guard let index = introduced(received.handshake, on: link, now: now) else { return }
        keep(link, for: index, now: now)
        heard(index, now: now)
        guard let place = openIndex(of: link) else { return }
        open[place].decoder.append(rest.span)
        takeMessages(of: link, now: now)
    }

    /// Decides whether to keep an accepted connection after its handshake.
    ///
    /// - Returns: the index of the peer that the connection is kept for; `nil` if it was closed.
    private mutating func introduced(_ handshake: ElectionHandshake, on link: LinkID, now: Instant) -> Int? {
        var server = handshake.server
        if server == options.myID {
            refuse(link, "duplicate server id: a peer with this server's myid \(server) connected", now: now)
            return nil
        }
        let isAnonymous = server == ElectionHandshake.anonymous
        if isAnonymous {
            server = unusedServerID()
        }
        guard let index = index(of: server) ?? addUnlistedPeer(server) else {
            refuse(link, "too many servers that are not listed, server \(server) among them", now: now)
            return nil
        }
        let usable = handshake.addresses.filter { !$0.isWildcard }
        if !usable.isEmpty { peers[index].announced = Array(usable.prefix(EnsembleMember.maximumAddresses)) }
        guard server < options.myID, !isAnonymous else { return index }
        // A peer with a smaller id connects only to ask for a call back (a "knock"). So that peer has no connection,
        // even if this server still holds one.
        actions.append(.close(link))
        if let old = peers[index].link {
            guard isReplaceable(peers[index], now: now) else { return nil }
            drop(old)
            lost(index, now: now)
        }
        peers[index].retryMilliseconds = Self.firstRetryMilliseconds
        dial(index)
        return nil
    }

    /// Whether a knock (a peer's request to be dialled) was sent after the peer had received the current connection. An
    /// earlier knock is in transit for less than twice the time that the peer's first message took.
    private func isReplaceable(_ peer: Peer, now: Instant) -> Bool {
        let underWay =
            peer.firstHeardAt.map { 2 * $0.milliseconds(since: peer.linkedAt) } ?? Self.firstMessageTimeoutMilliseconds
        let age = now.milliseconds(since: peer.linkedAt)
        return age >= min(Self.replaceableAfterMilliseconds + underWay, Self.firstMessageTimeoutMilliseconds)
    }

    /// Decodes the complete frames of a connection and emits an action for each message.
    mutating func takeMessages(of link: LinkID, now: Instant) {
        guard let place = openIndex(of: link) else { return }
        let server = open[place].server
        var isValid = true
        do {
            while isValid, let range = try open[place].decoder.nextFrame() {
                isValid = !range.isEmpty
                if isValid, let index = index(of: server) { heard(index, now: now) }
                var reader = ByteReader(open[place].decoder.buffer, in: range)
                // Skip a frame that cannot be decoded, because later frames may be valid.
                if let notification = try? ElectionNotification(from: &reader) {
                    actions.append(.message(notification, from: server))
                } else if let pulse = try? PeerHeartbeat(open[place].decoder.buffer, in: range) {
                    received(pulse, from: server, on: link, now: now)
                } else if options.isEmbedded, let report = try? MemberReport(open[place].decoder.buffer, in: range) {
                    actions.append(.polled(report, on: link))
                } else if isDialled(server), let message = try? RepairMessage(open[place].decoder.buffer, in: range) {
                    actions.append(.repair(message, from: server))
                }
            }
        } catch {
            isValid = false
        }
        guard !isValid else { return }
        refuse(link, "server \(server) sent an election message with an invalid length", now: now)
        open.remove(at: place)
        guard let index = index(of: server), peers[index].link == link else { return }
        lost(index, now: now)
        // Use the longest backoff for a peer that sent an invalid frame.
        guard peers[index].dialAt != .distantFuture else { return }
        peers[index].dialAt = now.advanced(byMilliseconds: Self.maximumRetryMilliseconds)
    }

    private mutating func refuse(_ link: LinkID, _ reason: String, now: Instant) {
        // A refused peer keeps reconnecting, so the warning is rate-limited.
        if faults.occurred(options.myID, reason, now: now) { actions.append(.log(ServerEvent(.warning, reason))) }
        actions.append(.close(link))
    }

    mutating func sendHandshake(on link: LinkID) {
        var writer = ByteWriter(capacity: 64)
        ElectionHandshake(server: options.myID, addresses: myAddresses).encode(into: &writer)
        actions.append(.send(link, writer.bytes))
    }

    // MARK: Connections of a peer

    /// Makes `link` the peer's only connection, and sends the vote that was waiting for a connection.
    mutating func keep(_ link: LinkID, for index: Int, now: Instant) {
        if let old = peers[index].link { drop(old) }
        peers[index].link = link
        peers[index].linkedAt = now
        peers[index].firstHeardAt = nil
        peers[index].dialAt = .distantFuture
        let entry = Open(
            link: link, server: peers[index].id,
            decoder: FrameDecoder(maximumBytes: ElectionNotification.maximumBytes))
        open.insert(entry, at: open.firstIndex { $0.link > link } ?? open.count)
        if peers[index].shortLinks < 2 { report(index, isReachable: true) }
        if peers[index].shortLinks >= 2 || faults.concern(peers[index].id) {
            peers[index].trustedAt = now.advanced(byMilliseconds: Self.stableAfterMilliseconds)
        }
        monitor.lost(peers[index].id)
        ask(peers[index].id, now: now)
        // Resend the last vote, which may have been lost with the old connection.
        if let message = peers[index].waiting ?? peers[index].last {
            (peers[index].last, peers[index].waiting) = (message, nil)
            actions.append(.send(link, message))
        }
    }

    mutating func drop(_ link: LinkID) {
        open.removeAll { $0.link == link }
        actions.append(.close(link))
    }

    /// Handles the loss of a peer's connection, and schedules the next dial.
    mutating func lost(_ index: Int, now: Instant) {
        peers[index].link = nil
        report(index, isReachable: false)
        let server = peers[index].id
        peers[index].trustedAt = .distantFuture
        monitor.lost(server)
        guard isDialled(server) else { return }
        let wasStable = now.milliseconds(since: peers[index].linkedAt) >= Self.stableAfterMilliseconds
        peers[index].shortLinks = wasStable ? 0 : min(peers[index].shortLinks + 1, 2)
        guard peers[index].shortLinks < 2 else {
            logUnreachable(of: index, "connections are accepted and then closed", now: now)
            return retryLater(index, atLeast: server < options.myID ? 0 : Self.knockDelayMilliseconds, now: now)
        }
        peers[index].retryMilliseconds = Self.firstRetryMilliseconds
        // The server with the greater id redials at once. The server with the smaller id waits briefly for that dial.
        let delay = server < options.myID ? 0 : Self.knockDelayMilliseconds
        peers[index].dialAt = now.advanced(byMilliseconds: delay)
    }

    // MARK: Dialling

    mutating func dial(_ index: Int) {
        guard peers[index].link == nil, !peers[index].isDialling else { return }
        let addresses = self.addresses(of: peers[index])
        peers[index].dialAt = .distantFuture
        guard !addresses.isEmpty else { return }
        peers[index].isDialling = true
        actions.append(.dial(peers[index].id, addresses))
    }

    /// Returns the peer's configured addresses, followed by the addresses that it announced in its handshake.
    func addresses(of peer: Peer) -> [PeerAddress] {
        var addresses: [PeerAddress] = []
        let member = configuration.member(peer.id) ?? pending?.member(peer.id)
        for address in member?.addresses ?? [] {
            addresses.append(PeerAddress(host: address.host, port: address.electionPort))
        }
        for address in peer.announced where !addresses.contains(address) { addresses.append(address) }
        return addresses
    }

    /// Schedules the next dial with exponential backoff.
    mutating func retryLater(_ index: Int, atLeast least: Int64, now: Instant) {
        guard peers[index].link == nil, isDialled(peers[index].id) else { return }
        let wait = max(peers[index].retryMilliseconds, least)
        peers[index].dialAt = now.advanced(byMilliseconds: wait)
        peers[index].retryMilliseconds = min(wait * 2, Self.maximumRetryMilliseconds)
    }

    /// Whether this server keeps dialling `server`. It dials all other voters, while observers connect on their own.
    func isDialled(_ server: ServerID) -> Bool {
        server != options.myID && (configuration.isVoter(server) || pending?.isVoter(server) == true)
    }

    // MARK: Tables

    mutating func report(_ index: Int, isReachable: Bool) {
        guard peers[index].isReachable != isReachable, !(isReachable && peers[index].isSilent) else { return }
        peers[index].isReachable = isReachable
        actions.append(.reachable(peers[index].id, isReachable))
    }

    func index(of server: ServerID) -> Int? { peers.firstIndex { $0.id == server } }

    func openIndex(of link: LinkID) -> Int? { open.firstIndex { $0.link == link } }

    /// Adds a peer that no configuration lists and returns its index; `nil` if there are too many such peers.
    private mutating func addUnlistedPeer(_ server: ServerID) -> Int? {
        if peers.count(where: isUnlisted) >= Self.maximumUnlistedPeers {
            removeIdleUnlistedPeers()
            guard peers.count(where: isUnlisted) < Self.maximumUnlistedPeers else { return nil }
        }
        return insert(Peer(id: server))
    }

    private func isUnlisted(_ peer: Peer) -> Bool { !isListed(peer.id) }

    func isListed(_ server: ServerID) -> Bool { configuration.member(server) != nil || pending?.member(server) != nil }

    /// Returns the greatest negative id that is not in use, for a peer that connects without an id.
    private func unusedServerID() -> ServerID {
        var candidate = ServerID(rawValue: -1)
        // The loop terminates because there are fewer peers than negative numbers.
        while candidate == options.myID || index(of: candidate) != nil {
            candidate = ServerID(rawValue: candidate.rawValue - 1)
        }
        return candidate
    }

    private mutating func insert(_ peer: Peer) -> Int {
        let index = peers.firstIndex { $0.id > peer.id } ?? peers.count
        peers.insert(peer, at: index)
        return index
    }

    /// Updates the peer table from the configuration. New voters are dialled at once.
    mutating func listPeers(now: Instant) {
        for member in configuration.members + (pending?.members ?? []) where member.id != options.myID {
            let index = self.index(of: member.id) ?? insert(Peer(id: member.id))
            if isDialled(member.id), peers[index].link == nil, !peers[index].isDialling { peers[index].dialAt = now }
            // Ask for the peer's settings, because it may have connected before the configuration listed it.
            if monitor.settings(of: member.id) == nil { ask(member.id, now: now) }
        }
        for index in peers.indices where !isDialled(peers[index].id) { peers[index].dialAt = .distantFuture }
        removeIdleUnlistedPeers()
        monitor.forget { [configuration, pending] in configuration.member($0) != nil || pending?.member($0) != nil }
    }

    private mutating func removeIdleUnlistedPeers() {
        let idle = peers.filter { isUnlisted($0) && $0.link == nil && !$0.isDialling }.map(\.id)
        peers.removeAll { idle.contains($0.id) }
    }
}
