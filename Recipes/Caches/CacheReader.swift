import ConclaveClient
import ConclaveCore

/// Reads one node for a cache, and sets one-shot watches if the cache uses them.
struct CacheReader: Sendable {
    /// The result of reading one node, and the watches that the read has set.
    struct Answer: Sendable {
        var result: CacheMachine.ReadResult
        var armed: [(key: CacheInbox.WatchKey, watch: Watch)] = []
        /// The error that interrupted the read. Watches set before the error must still be awaited.
        var failure: ZooKeeperError?
    }

    let client: ZooKeeperClient
    /// Tracks which one-shot watches are set; `nil` if the cache uses a persistent watch.
    let inbox: CacheInbox?
    let root: String

    func read(_ request: CacheMachine.Read) async -> Answer {
        var answer = Answer(result: .missing)
        do throws(ZooKeeperError) {
            while true {
                guard let data = try await data(at: request.path, &answer) else {
                    // Only a missing root needs a watch for its creation. Any other node shows up in its parent's
                    // listing.
                    guard inbox != nil, request.path.isSameNode(as: root), try await !armExistence(&answer) else {
                        return answer
                    }
                    continue
                }
                let children = request.listsChildren ? try await children(of: request.path, &answer) : nil
                answer.result = .found(data, children: children)
                return answer
            }
        } catch let error where error.code == .noNode {
            answer.result = .missing
            return answer
        } catch let error where error.code == .noAuth && !request.path.isSameNode(as: root) {
            client.report(error, of: "cache", at: root, "a node that this client may not read is left out")
            answer.result = .missing
            return answer
        } catch {
            answer.failure = error
            return answer
        }
    }

    private func data(at path: String, _ answer: inout Answer) async throws(ZooKeeperError) -> NodeData? {
        let key = CacheInbox.WatchKey(path: NodeName(path), isForChildren: false)
        do throws(ZooKeeperError) {
            guard let inbox, inbox.arm(key) else { return try await client.data(at: path) }
            do throws(ZooKeeperError) {
                let (node, watch) = try await client.watchData(at: path)
                answer.armed.append((key, watch))
                return node
            } catch {
                inbox.disarm(key)
                throw error
            }
        } catch let error where error.code == .noNode {
            return nil
        }
    }

    private func children(of path: String, _ answer: inout Answer) async throws(ZooKeeperError) -> [String] {
        let key = CacheInbox.WatchKey(path: NodeName(path), isForChildren: true)
        guard let inbox, inbox.arm(key) else { return try await client.children(of: path).names }
        do throws(ZooKeeperError) {
            let (children, watch) = try await client.watchChildren(of: path)
            answer.armed.append((key, watch))
            return children.names
        } catch {
            inbox.disarm(key)
            throw error
        }
    }

    /// Watches for the creation of the root, and returns whether the root is still missing.
    private func armExistence(_ answer: inout Answer) async throws(ZooKeeperError) -> Bool {
        let key = CacheInbox.WatchKey(path: NodeName(root), isForChildren: false)
        guard let inbox, inbox.arm(key) else { return true }
        do throws(ZooKeeperError) {
            let (stat, watch) = try await client.watchExists(root)
            // Keep the watch even if the root exists by now, because it also reports the root's next change.
            answer.armed.append((key, watch))
            return stat == nil
        } catch {
            inbox.disarm(key)
            throw error
        }
    }
}
