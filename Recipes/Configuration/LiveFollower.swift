import ConclaveClient
import ConclaveCore
import Synchronization

/// The state of a ``LiveConfiguration``, and the loop that updates it from a ``NodeCache``.
///
/// The loop's task holds this object and not the setting, so that releasing the setting can cancel the task.
final class LiveFollower<Value: ConfigurationValue>: Sendable {
    /// The newest data in the node, and why it is not in use if it is invalid.
    struct Stored {
        let stat: Stat
        let refusal: String?
    }

    let fallback: Value
    let value: LiveValue<Value>
    /// Repeats the cache's status once the changes before it have been decoded. It holds no nodes.
    let progress: CacheCore

    private let state: Mutex<(revision: ConfigurationRevision<Value>?, stored: Stored?)>
    private let shared: SharedConfiguration<Value>
    private let backup: ConfigurationBackup?
    /// Whether this process has seen data in the node. If it has not, a missing node may be a mistake in the path.
    private let hasSeenData = Atomic(false)

    init(_ shared: SharedConfiguration<Value>, default fallback: Value, backupFile: String?) {
        self.shared = shared
        self.fallback = fallback
        progress = CacheCore(path: shared.path, of: shared.sessions)
        backup = backupFile.map { ConfigurationBackup(file: $0, of: shared.path, shared.sessions) }
        let saved = backup.flatMap(shared.revision(in:))
        value = LiveValue(saved?.value ?? fallback)
        state = Mutex((saved, nil))
    }

    var revision: ConfigurationRevision<Value>? { state.withLock { $0.revision } }
    /// What the node holds; `nil` if it has no value, or has not been read yet.
    var stored: Stored? { state.withLock { $0.stored } }

    /// Follows the node like ``run(onChange:)``, and answers under a name beside that.
    func run(as name: String) async {
        let (changes, signal) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        await withDiscardingTaskGroup { group in
            group.addTask { await NamedReplica(name, self, self.shared).run(changes) }
            group.addTask { [runtime = shared.sessions.runtime] in
                // No event tells a replica that its name is free again, or that it has been granted a permission.
                var due = runtime.now
                while runtime.now >= due {
                    signal.yield()
                    due = runtime.now.advanced(by: .seconds(30))
                    // A cancellation ends the sleep early, and with it the loop.
                    try? await runtime.sleep(until: due)
                }
            }
            await run { signal.yield() }
            group.cancelAll()
        }
        endTrial()
    }

    /// Follows the node until the task is cancelled or the cache ends.
    func run(onChange: () -> Void = {}) async {
        let cache = NodeCache(shared.sessions, at: shared.path, onRefusal: { [progress] in progress.failWaiters($0) })
        var failure: ZooKeeperError?
        var last: Stat?
        do throws(ZooKeeperError) {
            for try await change in cache.changes {
                switch change {
                case .added(let node), .changed(let node):
                    take(node, isRecreated: last.map { $0.czxid != node.stat.czxid } ?? false)
                    last = node.stat
                case .removed:
                    returnToDefault()
                    last = nil
                case .status(let status):
                    // The node may have been deleted while the process was not running.
                    if status == .current, last == nil { returnToDefault() }
                    progress.apply([change])
                }
                onChange()
            }
        } catch {
            // The cache has reported the error, and `ready` throws it.
            failure = error
        }
        await cache.close()
        await backup?.waitUntilWritten()
        progress.apply([.status(.ended(failure))])
    }

    private func take(_ cached: CachedNode, isRecreated: Bool) {
        let node = NodeData(data: cached.bytes, stat: cached.stat)
        guard !shared.isVacant(node), !shared.isPlaceholder(node) else { return returnToDefault() }
        hasSeenData.store(true, ordering: .relaxed)
        do {
            let new = try shared.revision(of: node.bytes, stat: node.stat)
            backup?.save(.init(new, bytes: node.bytes))
            adopt(new, Stored(stat: node.stat, refusal: nil))
        } catch {
            // A replica that noticed the deletion has returned to the default, and all replicas should agree.
            if isRecreated { returnToDefault() }
            adopt(revision, Stored(stat: node.stat, refusal: error.descriptionForEvents))
            let kept = revision.map { "version \($0.version)" } ?? "the default"
            shared.report(error, "version \(node.stat.version) is ignored, and \(kept) stays in use")
        }
    }

    private func returnToDefault() {
        backup?.setAside(warns: !hasSeenData.load(ordering: .relaxed))
        // If the revision came from the backup file, setting the file aside gives the warning.
        if let old = revision, hasSeenData.load(ordering: .relaxed) {
            shared.report(InvalidConfiguration("the node was deleted"), "the default replaces version \(old.version)")
        }
        adopt(nil, nil)
    }

    /// Uses a revision, or else the default. That also ends a trial.
    private func adopt(_ new: ConfigurationRevision<Value>?, _ stored: Stored?) {
        state.withLock { state in
            state = (new, stored)
            value.replace(with: new?.value ?? fallback)
        }
    }

    /// Uses a candidate, unless the node has changed since the write that began the trial.
    func beginTrial(of candidate: Value, in zxid: Zxid) {
        state.withLock { if $0.stored?.stat.mzxid == zxid { value.replace(with: candidate) } }
    }

    func endTrial() { state.withLock { value.replace(with: $0.revision?.value ?? fallback) } }
}
