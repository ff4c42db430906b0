import ConclaveClient
import ConclaveCore

/// Reads one node for a cache, and sets one-shot watches if the cache uses them.
struct CacheReader: Sendable {
    /// The progress of reading one node, and the watches that the read has set.
    struct Answer: Sendable {
        let request: CacheMachine.Read
        /// The node's children, if the request asks for them and the node exists.
        var listing: Children?
        /// The result; `nil` while the data is still to be read.
        var result: CacheMachine.ReadResult?
        var armed: [(key: CacheInbox.WatchKey, watch: Watch)] = []
        /// The error that interrupted the read. Watches set before the error must still be awaited.
        var failure: ZooKeeperError?
    }

    let client: ZooKeeperClient
    /// Tracks which one-shot watches are set; `nil` if the cache uses a persistent watch.
    let inbox: CacheInbox?
    let root: String

    /// Lists a node's children. This comes first, because the listing tells the size of the node's data.
    func list(_ answer: inout Answer) async {
        await read(&answer) { answer async throws(ZooKeeperError) in
            answer.listing = try await children(of: answer.request.path, &answer)
        }
    }

    /// Reads a node's data, which completes the answer.
    func finish(_ answer: inout Answer) async {
        await read(&answer) { answer async throws(ZooKeeperError) in
            answer.result = .found(try await data(at: answer.request.path, &answer), children: answer.listing?.names)
        }
    }

    private func read(_ answer: inout Answer, _ step: (inout Answer) async throws(ZooKeeperError) -> Void) async {
        let isRoot = answer.request.path.isSameNode(as: root)
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    return try await step(&answer)
                } catch let error where error.code == .noNode {
                    // Only a missing root needs a watch for its creation. Any other node shows up in its parent's
                    // listing.
                    guard inbox != nil, isRoot, try await !armExistence(&answer) else {
                        return answer.result = .missing
                    }
                }
            }
        } catch let error where error.code == .noAuth && !isRoot {
            client.report(error, of: "cache", at: root, "a node that this client may not read is left out")
            answer.result = .missing
        } catch {
            answer.failure = error
        }
    }

    private func data(at path: String, _ answer: inout Answer) async throws(ZooKeeperError) -> NodeData {
        let key = CacheInbox.WatchKey(path: NodeName(path), isForChildren: false)
        guard let inbox, inbox.arm(key) else { return try await client.data(at: path) }
        do throws(ZooKeeperError) {
            let (node, watch) = try await client.watchData(at: path)
            answer.armed.append((key, watch))
            return node
        } catch {
            inbox.disarm(key)
            throw error
        }
    }

    private func children(of path: String, _ answer: inout Answer) async throws(ZooKeeperError) -> Children {
        let key = CacheInbox.WatchKey(path: NodeName(path), isForChildren: true)
        guard let inbox, inbox.arm(key) else { return try await client.children(of: path) }
        do throws(ZooKeeperError) {
            let (children, watch) = try await client.watchChildren(of: path)
            answer.armed.append((key, watch))
            return children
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
