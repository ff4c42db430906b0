import ConclaveCore
import ConclaveSession
import ConclaveSystem
import ConclaveWire
import Synchronization

/// A batch of requests that are sent together and cost one round trip. Servers execute a session's requests in order,
/// so each request sees the effects of the earlier ones.
///
/// ```swift
/// var pipeline = Pipeline(client)
/// let made = pipeline.create(node, [], mode: .ephemeralSequential, acl: acl)
/// let listing = pipeline.names(below: parent)
/// await pipeline.send()
/// let (own, others) = (try await made.value(), try await listing.value())
/// ```
///
/// A pipeline is not a transaction: if one request fails, the others are still executed. Each method behaves like its
/// counterpart in ``ZooKeeperClient``.
package struct Pipeline {
    /// Determines when the requests are written to the socket.
    package enum Urgency {
        case now
        /// Write in the next iteration of the event loop, which batches these requests with those of other tasks.
        case soon
    }

    private let driver: SessionDriver
    private var calls: [PipelinedRequest] = []

    package init(_ client: ZooKeeperClient) { driver = client.driver }

    // MARK: - Writes

    package mutating func create(
        _ path: String, _ data: [UInt8], mode: CreateMode, acl: [ACL]
    ) -> Pending<ZooKeeperClient.CreatedNode> {
        add("create", path, decode: { driver, outcome throws(ZooKeeperError) in try driver.created(outcome, path) }) {
            driver throws(ZooKeeperError) in try driver.request(.create(path, data, mode: mode, acl: acl))
        }
    }

    /// Creates a node that a later request needs and that may already exist. The request is not reported to the
    /// instruments, and its result can be ignored.
    @discardableResult
    package mutating func provide(
        _ path: String, _ data: [UInt8] = [], mode: CreateMode, acl: [ACL]
    ) -> Pending<ZooKeeperClient.CreatedNode> {
        defer { calls[calls.count - 1].isInstrumented = false }
        return create(path, data, mode: mode, acl: acl)
    }

    package mutating func delete(_ path: String) -> Pending<[OperationResult]> {
        add("delete", path) { driver, outcome throws(ZooKeeperError) in
            _ = try driver.body(outcome, "delete", path)
            return [.deleted]
        } request: { driver throws(ZooKeeperError) in
            try driver.request(.delete(path))
        }
    }

    package mutating func transaction(_ operations: [WriteOperation]) -> Pending<[OperationResult]> {
        add(SessionDriver.name(of: operations), operations.first?.path) { driver, outcome throws(ZooKeeperError) in
            try driver.results(outcome, of: operations)
        } request: { driver throws(ZooKeeperError) in
            try driver.request(operations)
        }
    }

    // MARK: - Reads

    @discardableResult
    package mutating func sync(_ path: String) -> Pending<Void> {
        add("sync", path) { driver, outcome throws(ZooKeeperError) in
            _ = try driver.body(outcome, "sync", path)
        } request: { driver throws(ZooKeeperError) in
            .sync(path: try driver.fullPath(path, for: "sync"))
        }
    }

    package mutating func exists(_ path: String) -> Pending<Stat?> {
        add("exists", path, decode: { driver, outcome throws(ZooKeeperError) in try driver.existence(outcome, path) }) {
            driver throws(ZooKeeperError) in .exists(path: try driver.fullPath(path, for: "exists"), watch: false)
        }
    }

    package mutating func data(at path: String) -> Pending<NodeData> {
        add("getData", path, decode: { driver, outcome throws(ZooKeeperError) in try driver.data(outcome, path) }) {
            driver throws(ZooKeeperError) in .getData(path: try driver.fullPath(path, for: "getData"), watch: false)
        }
    }

    package mutating func acl(of path: String) -> Pending<[ACL]> {
        add("getACL", path) { driver, outcome throws(ZooKeeperError) in
            let reply = try driver.body(outcome, "getACL", path)
            guard case .acl(let acl, _) = reply else { throw driver.unexpected(reply, "getACL", path) }
            return acl
        } request: { driver throws(ZooKeeperError) in
            .getACL(path: try driver.fullPath(path, for: "getACL"))
        }
    }

    /// Lists a node's children unsorted, because sorting a long list takes longer than fetching it.
    ///
    /// - Parameter scope: the children that the caller needs. A Conclave server may omit the others, which the caller
    ///   can detect from `numChildren`. The hint is not sent to other servers, because not all of them ignore extra
    ///   bytes after a request.
    package mutating func names(below path: String, _ scope: ListingScope? = nil) -> Pending<Children> {
        let hint = hint(for: scope)
        return add("getChildren", path) { driver, outcome throws(ZooKeeperError) in
            try driver.unsortedChildren(outcome, path)
        } request: { driver throws(ZooKeeperError) in
            .getChildren2(path: try driver.fullPath(path, for: "getChildren"), watch: false, hint: hint)
        }
    }

    private func hint(for scope: ListingScope?) -> ListingHint? {
        scope != nil && driver.state.withLock { $0.machine.confirmsPings } ? scope?.hint : nil
    }

    // MARK: - Reads with a watch

    /// - Parameter isEarly: whether the watch may fire for the release of a lock that is not yet committed; see
    ///   `EarlyRelease`. Like a listing's hint, that wish is sent only to Conclave's servers.
    package mutating func watchExists(_ path: String, isEarly: Bool = false) -> Pending<(stat: Stat?, change: Watch)> {
        let asks = isEarly && driver.state.withLock { $0.machine.confirmsPings }
        return watch(.existence, "exists", path, { asks ? .watchEarly(path: $0) : .exists(path: $0, watch: true) }) {
            driver, outcome, watch throws(ZooKeeperError) in (try driver.existence(outcome, path), watch)
        }
    }

    /// Works like ``watchExists(_:isEarly:)``, but leaves a persistent watch at the same path in place; see
    /// `SessionMachine.submitSharedExistenceWatch`.
    package mutating func watchExistsShared(_ path: String) -> Pending<(stat: Stat?, change: Watch)> {
        defer { calls[calls.count - 1].isSharedExistenceWatch = true }
        return watchExists(path)
    }

    package mutating func watchData(at path: String) -> Pending<(node: NodeData, change: Watch)> {
        watch(.data, "getData", path, { .getData(path: $0, watch: true) }) {
            driver, outcome, watch throws(ZooKeeperError) in (try driver.data(outcome, path), watch)
        }
    }

    /// Lists a node's children unsorted, and sets a one-shot watch on them.
    package mutating func watchNames(below path: String, _ scope: ListingScope? = nil) -> Pending<
        (children: Children, change: Watch)
    > {
        let hint = hint(for: scope)
        return watch(.children, "getChildren", path, { .getChildren2(path: $0, watch: true, hint: hint) }) {
            driver, outcome, watch throws(ZooKeeperError) in (try driver.unsortedChildren(outcome, path), watch)
        }
    }

    // MARK: - Sending

    /// Sends all requests without waiting for replies. If the task is already cancelled, nothing is sent and every
    /// result throws `cancelled`.
    ///
    /// - Parameter ordered: wraps the step that enqueues the requests. A caller can run that step under its own lock,
    ///   to record the order of requests from concurrent tasks.
    package func send(_ urgency: Urgency = .now, ordered: (() -> Void) -> Void = { $0() }) async {
        await announce()
        guard !Task.isCancelled else {
            let failure = RequestFailure(.cancelled, wasSent: false, reason: "the task was already cancelled")
            return calls.forEach { $0.call.outcome.fire(.failed(failure)) }
        }
        ordered { driver.submit(calls) }
        driver.flush(urgency)
    }

    /// Sends all requests even if the task is cancelled. Use this for cleanup, such as releasing a lock.
    package func sendRegardless(_ urgency: Urgency = .now) async {
        await announce()
        driver.submit(calls)
        driver.flush(urgency)
    }

    private func announce() async {
        if let observer = ClientStep.observer {
            for call in calls where call.isInstrumented { await observer("send \(call.call.step)") }
        }
        guard let instruments = driver.instruments else { return }
        for call in calls where call.isInstrumented && call.request != nil { call.call.begin(reportingTo: instruments) }
    }

    // MARK: - Adding

    private mutating func add<Value>(
        _ attempted: String, _ path: String?,
        decode: @escaping @Sendable (SessionDriver, RequestOutcome) throws(ZooKeeperError) -> Value,
        request: (SessionDriver) throws(ZooKeeperError) -> ClientRequest
    ) -> Pending<Value> {
        let call = PipelinedCall(driver, attempted, path)
        do {
            calls.append(PipelinedRequest(call: call, request: try request(driver)))
            return Pending(call, decode)
        } catch {
            calls.append(PipelinedRequest(call: call, request: nil))
            call.outcome.fire(.refused(error.code))
            return Pending(call) { [error] _, _ throws(ZooKeeperError) in throw error }
        }
    }

    private mutating func watch<Value>(
        _ kind: WatcherKind, _ attempted: String, _ path: String, _ request: (NodePath) -> ClientRequest,
        decode: @escaping @Sendable (SessionDriver, RequestOutcome, Watch) throws(ZooKeeperError) -> Value
    ) -> Pending<Value> {
        let (watch, id) = driver.makeWatch(at: path)
        var interest: WatchInterest?
        let pending = add(
            attempted, path, decode: { driver, outcome throws(ZooKeeperError) in try decode(driver, outcome, watch) }
        ) {
            driver throws(ZooKeeperError) in
            let full = try driver.fullPath(path, for: attempted)
            let request = request(full)
            let isEarly = if case .watchEarly = request { true } else { false }
            interest = WatchInterest(kind, at: full, watcher: id, isEarly: isEarly)
            return request
        }
        calls[calls.count - 1].interest = interest
        calls[calls.count - 1].call.keep(watch)
        return pending
    }
}

/// The part of a node's children that a listing must contain. The recipes use this type, because they do not import
/// the wire format.
package enum ListingScope {
    case newest(Int32)
    /// All children that are not readers, and the reader whose name begins with this text.
    case withoutReaders(keeping: String)
    /// Free items at the head of a queue; see `ListingHint.free`.
    case free(count: Int, skip: Int, claimsSuffix: String)
    /// The oldest children, with the times at which their predecessors left; see `ListingHint.departures`.
    case departures

    fileprivate var hint: ListingHint {
        switch self {
        case .newest(let count): .newest(count)
        case .departures: .departures(ListingHint.departureLimit)
        case .withoutReaders(let prefix): .withoutReaders(keeping: Array(prefix.utf8))
        case .free(let count, let skip, let suffix):
            .free(count: Int32(clamping: count), skip: Int32(clamping: skip), claimsSuffix: Array(suffix.utf8))
        }
    }
}

/// A call of a pipeline before it is sent.
struct PipelinedRequest {
    let call: PipelinedCall
    /// The request to send, or `nil` if the call's arguments are invalid.
    let request: ClientRequest?
    var interest: WatchInterest?
    var isSharedExistenceWatch = false
    /// Whether the call is reported to the client's instruments.
    var isInstrumented = true
}
