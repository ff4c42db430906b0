public import ConclaveCore
import ConclaveReplica

/// Fault injection.
///
/// An unknown server id throws `.badArguments`. A call that does not apply, such as killing a server that is down, does
/// nothing unless its documentation says otherwise.
extension LocalQuorum {
    // MARK: Processes

    /// Stops a server abruptly, as `kill -9` would, and returns when it is down. Its connections are closed, and only a
    /// disk write already in progress completes. Its data and ports are kept for a restart.
    public func kill(_ id: ServerID) async throws(ZooKeeperError) {
        guard let server = try member(id).server else { return }
        await server.kill()
        shared.change { $0.setDown(id) }
    }

    /// Kills all servers at once, as a power failure does, but what they have written to their disks stays.
    public func killAll() async {
        await withTaskGroup(of: Void.self) { group in
            // `kill` throws only for an unknown id, and these ids are all known.
            for id in servers { group.addTask { try? await self.kill(id) } }
        }
    }

    /// Restarts a server that is down, with the same data and ports.
    ///
    /// Returns once the server runs. It serves clients only when it has a quorum; see ``untilServing()``.
    /// - Throws: `.badArguments` if the server is already running, or an error of ``ZooKeeperServer/start(_:)``.
    public func restart(_ id: ServerID) async throws(ZooKeeperError) { try await launch(id) }

    /// Starts all servers that are down.
    /// - Throws: the ``restart(_:)`` error of the failed server with the lowest id, after all attempts have finished.
    public func restartAll() async throws(ZooKeeperError) {
        let down = shared.now.members.filter { $0.server == nil }.map(\.id)
        let failures = await withTaskGroup(of: (ServerID, ZooKeeperError?).self) { group in
            for id in down {
                group.addTask {
                    do throws(ZooKeeperError) {
                        try await self.launch(id)
                        return (id, nil)
                    } catch {
                        return (id, error)
                    }
                }
            }
            return await group.reduce(into: [(ServerID, ZooKeeperError)]()) { failures, result in
                if let error = result.1 { failures.append((result.0, error)) }
            }
        }
        if let first = failures.min(by: { $0.0 < $1.0 }) { throw first.1 }
    }

    /// Pauses a server and its disk I/O, as `kill -STOP` would, and returns when it is paused. The kernel still accepts
    /// connections and data for the server.
    public func pause(_ id: ServerID) async throws(ZooKeeperError) {
        guard case .running(let server) = try member(id).phase else { return }
        await server.pause()
        shared.change { state in
            state.change(id) { member in
                if case .running(let server) = member.phase { member.phase = .paused(server) }
            }
        }
    }

    /// Resumes a paused server.
    public func resume(_ id: ServerID) throws(ZooKeeperError) {
        guard case .paused(let server) = try member(id).phase else { return }
        shared.change { state in
            state.change(id) { member in
                if case .paused(let server) = member.phase { member.phase = .running(server) }
            }
        }
        server.resume()
    }

    /// Stalls the disk of a server: the server runs on, and nothing more is written or synced until
    /// ``resumeDisk(of:)``.
    ///
    /// The other servers replace a stalled leader after two seconds. Killing and restarting the server ends the stall.
    package func stopDisk(of id: ServerID) throws(ZooKeeperError) { try member(id).server?.stopDisk() }

    /// Resumes a server's stalled disk.
    package func resumeDisk(of id: ServerID) throws(ZooKeeperError) { try member(id).server?.resumeDisk() }

    // MARK: Network

    /// Partitions the network between two groups of servers until ``heal()``. Clients can still reach every server.
    ///
    /// Partitions accumulate. The outgoing connections of a paused server are closed when it resumes.
    /// - Parameters:
    ///   - group: the servers on one side.
    ///   - others: the servers on the other side, or `nil` for all remaining servers. A server is never separated from
    ///     itself.
    public func partition(
        _ group: Set<ServerID>, from others: Set<ServerID>? = nil
    ) async throws(ZooKeeperError) {
        for id in group.union(others ?? []).sorted() { _ = try member(id) }
        let others = others ?? Set(servers).subtracting(group)
        shared.change { state in
            for one in group {
                for other in others where one != other { state.cuts.insert(LocalQuorumState.Cut(one, other)) }
            }
        }
        await applyCuts()
    }

    /// Removes all partitions. The servers reconnect automatically.
    public func heal() async {
        shared.change { $0.cuts = [] }
        await applyCuts()
    }

    private func applyCuts() async {
        let state = shared.now
        for member in state.members {
            let ports = state.severedPorts(of: member.id)
            switch member.phase {
            case .down, .starting: break
            case .running(let server): await server.sever(from: ports)
            case .paused(let server): server.severLater(from: ports)
            }
        }
    }

    /// Resets the client connections of one server, or of all servers if `id` is `nil`. The clients keep their sessions
    /// and can reconnect immediately.
    package func cutClients(of id: ServerID? = nil) async throws(ZooKeeperError) {
        if let id { _ = try member(id) }
        for member in shared.now.members where id == nil || member.id == id {
            if case .running(let server) = member.phase { await server.cutClients() }
        }
    }

    // MARK: Sessions

    /// Expires a session as if its timeout had passed. Returns once the leader has decided to close it; the next
    /// transaction then deletes its ephemeral nodes.
    ///
    /// - Throws: `.sessionExpired` if no such global or local session exists, or `.cancelled`.
    public func expire(_ session: SessionID) async throws(ZooKeeperError) {
        while true {
            let server = try await shared.until { state -> ZooKeeperServer? in
                guard let leader = state.leader.flatMap(state.index(of:)),
                    case .running(let server) = state.members[leader].phase
                else { return nil }
                return server
            }
            let answer = await server.expire(session)
            if answer == true { return }
            // It may be a local session, which only its own server knows.
            for case .running(let other) in shared.now.members.map(\.phase) where await other.expire(session) == true {
                return
            }
            // A `nil` answer means that the server is no longer the leader, so try again.
            if answer == false { throw ZooKeeperError(.sessionExpired) }
        }
    }

    // MARK: Inspection

    /// Returns the bytes that a server holds in memory for pending disk writes, or `nil` if it is not running.
    package func bytesForDisk(of id: ServerID) async throws(ZooKeeperError) -> Int? {
        guard case .running(let server) = try member(id).phase else { return nil }
        return await server.bytesForDisk()
    }

    /// Returns a server's last applied zxid and tree digest. Servers with the same history return the same values.
    package func fingerprint(of id: ServerID) async throws(ZooKeeperError) -> (zxid: Zxid, digest: Int64)? {
        guard case .running(let server) = try member(id).phase else { return nil }
        return await server.fingerprint()
    }
}
