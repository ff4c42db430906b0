import ConclaveClient
import ConclaveCore
import Synchronization

/// The state of a ``LiveConfiguration``, and the loop that updates it from a ``NodeCache``.
///
/// The loop's task holds this object and not the setting, so that releasing the setting can cancel the task.
final class LiveFollower<Value: ConfigurationValue>: Sendable {
    let fallback: Value
    let value: LiveValue<Value>
    let revision: Mutex<ConfigurationRevision<Value>?>
    /// Repeats the cache's status once the changes before it have been decoded. It holds no nodes.
    let progress: CacheCore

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
        revision = Mutex(saved)
    }

    /// Follows the node until the task is cancelled or the cache ends.
    func run() async {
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
            adopt(new)
        } catch {
            // A replica that noticed the deletion has returned to the default, and all replicas should agree.
            if isRecreated { returnToDefault() }
            let kept = revision.withLock { $0 }.map { "version \($0.version)" } ?? "the default"
            shared.report(error, "version \(node.stat.version) is ignored, and \(kept) stays in use")
        }
    }

    private func returnToDefault() {
        backup?.setAside(warns: !hasSeenData.load(ordering: .relaxed))
        // If the revision came from the backup file, setting the file aside gives the warning.
        if let old = revision.withLock({ $0 }), hasSeenData.load(ordering: .relaxed) {
            shared.report(InvalidConfiguration("the node was deleted"), "the default replaces version \(old.version)")
        }
        adopt(nil)
    }

    private func adopt(_ new: ConfigurationRevision<Value>?) {
        revision.withLock { revision in
            revision = new
            value.replace(with: new?.value ?? fallback)
        }
    }
}
