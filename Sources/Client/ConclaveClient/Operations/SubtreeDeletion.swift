import ConclaveCore
import ConclaveWire
import Synchronization

/// Counts the progress of a recursive deletion.
package final class SubtreeProgress: Sendable {
    private let counts = Mutex((found: 0, deleted: 0))

    package init() {}

    /// The number of nodes found so far, and how many of them have been deleted.
    package var nodes: (found: Int, deleted: Int) { counts.withLock { $0 } }

    func found(_ count: Int) { counts.withLock { $0.found = count } }

    func deleted(_ count: Int) { counts.withLock { $0.deleted += count } }
}

/// Deletes a node and all its descendants. It lists the subtree top-down and then deletes it bottom-up, with several
/// batched requests in flight at a time.
struct SubtreeDeletion {
    let client: ZooKeeperClient
    let path: String
    /// The maximum number of nodes in one request.
    let batch: Int
    let progress: SubtreeProgress

    static let defaultBatch = 1_000
    /// The maximum number of concurrent requests.
    private static let concurrencyLimit = 8
    /// The maximum number of attempts if other clients keep creating nodes in the subtree.
    private static let attemptLimit = 16

    func run() async throws(ZooKeeperError) {
        guard try await client.exists(path) != nil else {
            throw ZooKeeperError(.noNode, path: path, message: "deleteSubtree: the node does not exist")
        }
        for round in 1... {
            let list = try await list()
            do throws(ZooKeeperError) {
                return try await delete(list)
            } catch {
                // `notEmpty` means that another client created a node after the listing, so list the subtree again.
                guard error.code == .notEmpty, round < Self.attemptLimit else { throw error }
            }
        }
    }

    // MARK: Listing

    private func list() async throws(ZooKeeperError) -> SubtreeList {
        var list = SubtreeList(path)
        var next = 0
        while next < list.count {
            var parts: [[String]] = []
            let first = next
            while parts.count < Self.concurrencyLimit, next < list.count {
                parts.append(list.paths(from: next, limit: batch))
                next += parts[parts.count - 1].count
            }
            var parent = first
            for children in try await children(of: parts) {
                for names in children {
                    guard list.count + names.count <= SubtreeList.limit else {
                        throw ZooKeeperError(.badArguments, path: path, message: "deleteSubtree: too many nodes")
                    }
                    list.append(names, below: parent)
                    parent += 1
                }
            }
            progress.found(list.count)
        }
        return list
    }

    /// The children of each node in one batch, or the error from listing them.
    private struct Answer: Sendable {
        let part: Int
        var names: [[String]] = []
        var failure: ZooKeeperError?
    }

    /// Lists the batches concurrently, and returns the child names of each node in the order of `parts`.
    private func children(of parts: [[String]]) async throws(ZooKeeperError) -> [[[String]]] {
        let answers = await withTaskGroup(of: Answer.self) { group in
            for (part, paths) in parts.enumerated() { group.addTask { await answer(part, paths) } }
            var answers: [Answer] = []
            for await answer in group { answers.append(answer) }
            return answers
        }
        var names = [[[String]]](repeating: [], count: parts.count)
        for answer in answers {
            if let failure = answer.failure { throw failure }
            names[answer.part] = answer.names
        }
        return names
    }

    /// Lists one batch. This is a separate function because Swift 6.3's optimiser loses the value of `part` when the
    /// result is built as a tuple inside the task's closure.
    private func answer(_ part: Int, _ paths: [String]) async -> Answer {
        do throws(ZooKeeperError) {
            let names = try await children(of: paths)
            return Answer(part: part, names: names)
        } catch {
            return Answer(part: part, failure: error)
        }
    }

    private func children(of paths: [String]) async throws(ZooKeeperError) -> [[String]] {
        var all: [[String]] = []
        all.reserveCapacity(paths.count)
        for (parent, result) in zip(paths, try await client.read(paths.map { .children($0) })) {
            switch result {
            // Skip `/zookeeper`, which belongs to the servers and cannot be deleted.
            case .children(let names): all.append(parent == "/" ? names.filter(isDeletable) : names)
            case .failed(let error):
                // `noNode` means that another client has already deleted this node.
                guard error.code == .noNode else { throw error }
                all.append([])
            case .data:
                throw ZooKeeperError(.protocolViolation, path: parent, message: "deleteSubtree: unexpected reply type")
            }
        }
        return all
    }

    private func isDeletable(_ name: String) -> Bool { client.chroot != "/" || name != "zookeeper" }

    // MARK: Deleting

    /// Deletes the listed nodes in concurrent transactions. A transaction is held back while an in-flight transaction
    /// deletes children of its nodes.
    private func delete(_ list: SubtreeList) async throws(ZooKeeperError) {
        let failure = await withTaskGroup(of: ZooKeeperError?.self) { group -> ZooKeeperError? in
            var running = 0
            // The highest list index among the in-flight nodes. No other in-flight node has a parent later in the list.
            var last = 0
            var end = list.count
            while end > 0 {
                let paths = list.paths(before: end, limit: batch)
                let first = end - paths.count
                while running == Self.concurrencyLimit || running > 0 && list.parent(of: last) >= first {
                    running -= 1
                    if case let failure?? = await group.next() { return failure }
                }
                if running == 0 { last = end - 1 }
                running += 1
                // The root of the whole tree cannot be deleted.
                let deletable = paths.last == "/" && client.chroot == "/" ? paths.dropLast() : paths[...]
                group.addTask { await delete(deletable) }
                end = first
            }
            for await failure in group where failure != nil { return failure }
            return nil
        }
        if let failure { throw failure }
    }

    /// Deletes nodes in one transaction, children before parents. If the transaction is too large or a node is already
    /// gone, the batch is split in half and each half is retried.
    private func delete(_ paths: ArraySlice<String>) async -> ZooKeeperError? {
        // A stack of the batches that remain to be deleted.
        var parts = [paths]
        while let part = parts.popLast() {
            do throws(ZooKeeperError) {
                if !part.isEmpty { try await client.transaction(part.map { .delete($0) }) }
                progress.deleted(part.count)
            } catch {
                switch error.code {
                case .noNode where part.count == 1: progress.deleted(1)
                case .noNode,
                    .badArguments where part.count > 1:
                    parts.append(part.suffix(part.count - part.count / 2))
                    parts.append(part.prefix(part.count / 2))
                default: return error
                }
            }
        }
        return nil
    }
}
