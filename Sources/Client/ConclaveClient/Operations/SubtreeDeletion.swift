import ConclaveCore
import ConclaveWire
import Synchronization

/// How far a deletion has come.
package final class SubtreeProgress: Sendable {
    private let counts = Mutex((found: 0, deleted: 0))

    package init() {}

    /// Nodes that were found so far, and those of them that are gone.
    package var nodes: (found: Int, deleted: Int) { counts.withLock { $0 } }

    func found(_ count: Int) { counts.withLock { $0.found = count } }

    func deleted(_ count: Int) { counts.withLock { $0.deleted += count } }
}

/// Deletes a node and everything below it: lists it from the top down, then deletes from the bottom up. Several requests are
/// on their way at a time, each for many nodes.
struct SubtreeDeletion {
    let client: ZooKeeperClient
    let path: String
    /// Nodes in one request.
    let batch: Int
    let progress: SubtreeProgress

    static let defaultBatch = 1_000
    /// Requests at a time.
    private static let width = 8
    /// How often the subtree is listed, if others make nodes meanwhile.
    private static let rounds = 16

    func run() async throws(ZooKeeperError) {
        guard try await client.exists(path) != nil else {
            throw ZooKeeperError(.noNode, path: path, message: "deleteSubtree: the node does not exist")
        }
        for round in 1... {
            let list = try await list()
            do throws(ZooKeeperError) {
                return try await delete(list)
            } catch {
                // Somebody made a node while the list was worked off.
                guard error.code == .notEmpty, round < Self.rounds else { throw error }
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
            while parts.count < Self.width, next < list.count {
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

    /// What was found below the nodes of one part, or why nothing was.
    private struct Answer: Sendable {
        let part: Int
        var names: [[String]] = []
        var failure: ZooKeeperError?
    }

    /// The names of the children of each node, in the order of the nodes.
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

    /// A function of its own: as a tuple made where the task begins, the optimiser of Swift 6.3 loses the number of the part.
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
            // The servers' own nodes cannot be deleted.
            case .children(let names): all.append(parent == "/" ? names.filter(isOurs) : names)
            case .failed(let error):
                // Deleted by somebody else meanwhile.
                guard error.code == .noNode else { throw error }
                all.append([])
            case .data:
                throw ZooKeeperError(.protocolViolation, path: parent, message: "deleteSubtree: unexpected reply type")
            }
        }
        return all
    }

    private func isOurs(_ name: String) -> Bool { client.chroot != "/" || name != "zookeeper" }

    // MARK: Deleting

    /// A transaction is sent only when none is on its way that deletes children of its nodes.
    private func delete(_ list: SubtreeList) async throws(ZooKeeperError) {
        let failure = await withTaskGroup(of: ZooKeeperError?.self) { group -> ZooKeeperError? in
            var running = 0
            // The last place among the nodes on their way; the other ones have no later parents.
            var last = 0
            var end = list.count
            while end > 0 {
                let paths = list.paths(before: end, limit: batch)
                let first = end - paths.count
                while running == Self.width || running > 0 && list.parent(of: last) >= first {
                    running -= 1
                    if case let failure?? = await group.next() { return failure }
                }
                if running == 0 { last = end - 1 }
                running += 1
                // The root of everything stays.
                let doomed = paths.last == "/" && client.chroot == "/" ? paths.dropLast() : paths[...]
                group.addTask { await delete(doomed) }
                end = first
            }
            for await failure in group where failure != nil { return failure }
            return nil
        }
        if let failure { throw failure }
    }

    /// Deletes nodes, children before their parents. If that is too much for one transaction, or if somebody else has deleted
    /// some of them, in halves.
    private func delete(_ paths: ArraySlice<String>) async -> ZooKeeperError? {
        // What is still to be deleted, the next part last.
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
