import ConclaveClient
import ConclaveCore
import Synchronization

/// The state of a ``LiveConfiguration``, and the loop that updates it.
///
/// The loop's task holds this object and not the setting, so that releasing the setting can cancel the task.
final class LiveFollower<Value: Sendable>: Sendable {
    /// The newest data in the node, and why it is not in use if it is invalid.
    typealias Stored = (node: NodeData, refusal: String?)

    private struct State {
        var valid: SharedConfiguration<Value>.Valid?
        var stored: Stored?
        /// The data of the value in use, which is a candidate's during a trial; `nil` for the default.
        var used: [UInt8]?
    }

    /// The first and the longest pause after a read that the server has refused.
    private static var pauses: (first: Duration, longest: Duration) { (.milliseconds(250), .seconds(8)) }

    let shared: SharedConfiguration<Value>
    let fallback: Value
    let value: LiveValue<Value>
    /// Holds the status. Its only node has no content, and changes whenever the value does.
    let progress: CacheCore
    private let state: Mutex<State>

    init(_ shared: SharedConfiguration<Value>, default fallback: Value) {
        let saved = shared.lastValid
        (self.shared, self.fallback) = (shared, fallback)
        progress = CacheCore(path: shared.path, of: shared.sessions)
        value = LiveValue(saved?.revision.value ?? fallback)
        state = Mutex(State(valid: saved, used: saved?.bytes))
        progress.signalChange()
    }

    var revision: SharedConfiguration<Value>.Revision? { state.withLock { $0.valid?.revision } }
    /// What the node holds; `nil` if it has no value, or has not been read yet.
    var stored: Stored? { state.withLock { $0.stored } }
    /// Why the default is in use although the node holds a value.
    var refusalOfAll: String? { state.withLock { $0.valid == nil ? $0.stored?.refusal : nil } }

    /// Follows the node until the task is cancelled or no session is left, and answers under a name if one is given.
    func run(as name: String?) async {
        let (reads, signal) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let failure = await withDiscardingTaskGroup(returning: ZooKeeperError?.self) { group in
            if let name { group.addTask { await NamedReplica(name, self).run(reads) } }
            defer { group.cancelAll() }
            return await follow { signal.yield() }
        }
        if let failure, failure.code != .closed { shared.report(failure, "the setting no longer follows changes") }
        endTrial()
        await shared.waitUntilBackedUp()
        progress.apply([.status(.ended(failure))])
    }

    private func follow(onRead: () -> Void) async -> ZooKeeperError? {
        let runtime = shared.sessions.runtime
        let follower = NodeFollower(of: shared.path, from: shared.sessions) { [progress] in
            if progress.status == .current { progress.apply([.status(.stale(since: runtime.continuousNow))]) }
        }
        var (tracker, pause) = (RevisionTracker(), Self.pauses.first)
        while true {
            do throws(ZooKeeperError) {
                guard let node = try await follower.next() else { return nil }
                if let node, !shared.isVacant(node), !shared.isPlaceholder(node) {
                    if case .new(_, let isNew) = tracker.observe(node.stat) { take(node, isNew, follower.client) }
                } else if stored != nil || progress.status != .current {
                    // The node may also have been deleted while the process was not running.
                    tracker = RevisionTracker()
                    returnToDefault()
                }
                progress.apply([.status(.current)])
                pause = Self.pauses.first
                onRead()
            } catch {
                guard error.code == .noAuth || error.code == .throttled else { return error }
                shared.report(error, "the node will be read again")
                if error.code == .noAuth { progress.failWaiters(error) }
                // The sleep throws only on cancellation.
                guard (try? await runtime.sleep(for: pause)) != nil else { return nil }
                pause = min(pause * 2, Self.pauses.longest)
            }
        }
    }

    private func take(_ node: NodeData, _ isRecreated: Bool, _ client: ZooKeeperClient) {
        do {
            adopt((try shared.revision(of: node, from: client), node.bytes), (node, nil))
        } catch {
            // A replica that noticed the deletion has returned to the default, and all replicas should agree.
            if isRecreated { returnToDefault() }
            adopt(state.withLock { $0.valid }, (node, error.descriptionForEvents))
            let kept = revision.map { "version \($0.version)" } ?? "the default"
            shared.report(error, "version \(node.stat.version) is ignored, and \(kept) stays in use")
        }
    }

    private func returnToDefault() {
        // If this process has seen no data in the node, the path may be a mistake, and the backup gives the warning.
        shared.setBackupAside(warns: stored == nil)
        if let old = revision, stored != nil {
            shared.report(InvalidConfiguration("the node was deleted"), "the default replaces version \(old.version)")
        }
        adopt(nil, nil)
    }

    /// Uses a revision, or else the default. That also ends a trial.
    private func adopt(_ valid: SharedConfiguration<Value>.Valid?, _ stored: Stored?) {
        state.withLock { state in
            (state.valid, state.stored) = (valid, stored)
            use(valid?.revision.value, valid?.bytes, &state)
        }
    }

    /// Uses a candidate, unless the node has changed since the write that began the trial.
    func beginTrial(of candidate: Value, _ bytes: [UInt8], in zxid: Zxid) {
        state.withLock { if $0.stored?.node.stat.mzxid == zxid { use(candidate, bytes, &$0) } }
    }

    func endTrial() { state.withLock { use($0.valid?.revision.value, $0.valid?.bytes, &$0) } }

    private func use(_ new: Value?, _ bytes: [UInt8]?, _ state: inout State) {
        value.replace(with: new ?? fallback)
        if exchange(&state.used, with: bytes) != bytes { progress.signalChange() }
    }
}
