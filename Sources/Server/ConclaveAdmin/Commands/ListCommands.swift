import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTree

/// A closure that builds a response on the worker thread, outside the event loop.
typealias ResponseJob = @Sendable () throws -> JSONObject

/// The admin commands that list connections, watches or sessions, whose responses can be very large. The event loop
/// applies the ACLs, and the worker thread sorts and formats the list.
struct ListCommands {
    typealias Answer = (connection: HTTPConnection, send: (@escaping ResponseJob) -> Void)

    /// The maximum number of paths checked in one iteration of the event loop. Checking also stops after a millisecond,
    /// because deep paths cost more.
    static let sliceCount = 500

    private let context: AdminContext
    private let worker: AdminWorker
    private let access: AdminAccess

    init(_ context: AdminContext, _ worker: AdminWorker) {
        self.context = context
        self.worker = worker
        access = AdminAccess(context)
    }

    func connections(isBrief: Bool) throws(HTTPError) -> ResponseJob {
        try requireFew(context.server.statistics.connections, "connections")
        let all = context.server.connections()
        return {
            let list = { (isSecure: Bool) in
                all.filter { $0.isEncrypted == isSecure }.map { $0.object(isBrief: isBrief) }
            }
            return ["connections": list(false), "secure_connections": list(true)]
        }
    }

    func watchSummary() -> ResponseJob {
        let watches = context.server.watches
        return {
            let summary = watches.summary
            return [
                "num_connections": summary.watchers, "num_paths": summary.paths, "num_total_watches": summary.watches,
            ]
        }
    }

    func watches(byPath: Bool, _ caller: AdminCaller, to answer: Answer) throws(HTTPError) {
        try access.admit(caller)
        let watches = context.server.watches
        try requireFew(watches.count, "watches")
        let sessions = context.server.sessionsOfWatchers()
        worker.run(
            { watches.watchersByPath }, failed: { error in answer.send { throw error } },
            then: { all in
                select(from: all, for: caller, to: answer) { view, watch in
                    guard view.mayList(watch.path) else { return nil }
                    // A node deleted since the watches were copied has no ACL left to hide its path. Its watches are
                    // gone too, so list a missing node only if it is still watched.
                    guard view.tree.find(watch.path) != nil || isWatched(watch.path, by: watch.watchers) else {
                        return nil
                    }
                    return (watch.path.text, watch.watchers.compactMap { sessions[$0]?.rawValue })
                } then: { (listed: [(String, [Int64])]) in
                    byPath ? ["path_to_session_ids": JSONObject(listed)] : Self.bySession(listed)
                }
            })
    }

    func dump(_ caller: AdminCaller, to answer: Answer) throws(HTTPError) {
        try access.admit(caller)
        let tree = context.server.tree
        try requireFew(tree.sessions.count + tree.ephemeralCount, "sessions and ephemeral nodes")
        let expiries = context.server.expiries()
        let nodes = tree.sessionsWithEphemerals.flatMap { owner in
            tree.ephemerals(of: owner, limit: .max).map { (owner: owner, slot: Int($0.rawValue)) }
        }
        select(from: nodes, for: caller, to: answer) { view, entry -> (SessionID, NodePath)? in
            // The node may have been deleted since it was listed, and its slot in the tree reused.
            guard let node = view.tree.node(inSlot: entry.slot), view.stat(of: node)?.ephemeralOwner == entry.owner
            else { return nil }
            return view.path(of: node).map { (entry.owner, $0) }
        } then: { listed in
            let times = expiries.global.map { ("\($0.deadline.milliseconds)", $0.sessions.map(\.rawValue)) }
            let owners = Dictionary(grouping: listed, by: \.0).sorted { $0.key < $1.key }
            let paths = owners.map { ("\($0.rawValue)", $1.map(\.1).sorted().map(\.text)) }
            return [
                "expiry_time_to_session_ids": JSONObject(times), "session_id_to_ephemeral_paths": JSONObject(paths),
            ]
        }
    }

    /// Filters `all` down to the entries that the caller may see, one batch per iteration of the event loop, and then
    /// sends the response. No reference to the tree is kept between iterations.
    private func select<Entry, Listed: Sendable>(
        from all: [Entry], for caller: AdminCaller, to answer: Answer,
        _ visible: @escaping (AuthorizedTreeView, Entry) -> Listed?,
        then format: @escaping @Sendable ([Listed]) -> JSONObject
    ) {
        var (rest, listed) = (all[...], [Listed]())
        context.repeating(everyMilliseconds: 1) {
            guard answer.connection.isOpen else { return true }
            // A server that is not serving may be replacing its tree, and an incomplete tree may lack the ACLs that
            // hide a path.
            guard context.server.role != .none else {
                answer.send { throw HTTPError(200, "This ZooKeeper instance is not currently serving requests") }
                return true
            }
            let view = access.view(for: caller)
            let end = SystemClock.now().advanced(byMilliseconds: 1)
            for entry in rest.prefix(Self.sliceCount) {
                rest = rest.dropFirst()
                if let shown = visible(view, entry) { listed.append(shown) }
                if SystemClock.now() >= end { break }
            }
            if rest.isEmpty { answer.send { [listed] in format(listed) } }
            return rest.isEmpty
        }
    }

    private func isWatched(_ path: NodePath, by watchers: [UInt64]) -> Bool {
        let watches = context.server.watches
        return watchers.contains { !watches.modes(path, for: $0).isEmpty }
    }

    private static func bySession(_ watches: [(String, [Int64])]) -> JSONObject {
        var paths: [Int64: [String]] = [:]
        for (path, sessions) in watches {
            for session in sessions { paths[session, default: []].append(path) }
        }
        return ["session_id_to_watched_paths": JSONObject(paths.sorted { $0.key < $1.key }.map { ("\($0)", $1) })]
    }

    private func requireFew(_ count: Int, _ things: String) throws(HTTPError) {
        guard count > HTTPLimits.listed.value else { return }
        throw HTTPError(200, "there are \(count) \(things), and a command lists \(HTTPLimits.listed.value) at most")
    }
}

extension ConnectionReport {
    fileprivate func object(isBrief: Bool) -> JSONObject {
        let brief: JSONObject = [
            "remote_socket_address": peer, "interest_ops": interest, "outstanding_requests": outstanding,
            "packets_received": statistics.received, "packets_sent": statistics.sent,
        ]
        guard !isBrief else { return brief }
        return brief.adding([
            "session_id": (session ?? SessionID.none).rawValue, "last_operation": statistics.lastOperation,
            "established": established.milliseconds, "session_timeout": sessionTimeoutMilliseconds,
            "last_cxid": statistics.lastXid, "last_zxid": statistics.lastZxid.rawValue,
            "last_response_time": statistics.lastResponse.milliseconds,
            "last_latency": statistics.lastLatencyMilliseconds, "min_latency": statistics.latency.minimum,
            "avg_latency": Int64(statistics.latency.average), "max_latency": statistics.latency.maximum,
        ])
    }
}
