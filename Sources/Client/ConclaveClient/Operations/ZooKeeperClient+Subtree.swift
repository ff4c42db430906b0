public import ConclaveCore

extension ZooKeeperClient {
    /// Makes a node and everything above it that is missing, the chroot included; what exists stays as it is.
    public func ensurePath(_ path: String, acl: [ACL] = .clientDefault) async throws(ZooKeeperError) {
        var missing = [try driver.fullPath(path, for: "ensurePath")]
        // From the bottom up until something can be made, then down again: the usual case costs one request.
        while let next = missing.last {
            let outcome = await driver.makeOrFind(next, acl, asked: path)
            switch outcome {
            case .there: missing.removeLast()
            case .noParent:
                guard let parent = next.parent, parent != .root, missing.count <= next.utf8.count else {
                    throw ZooKeeperError(
                        .noNode, path: path, message: "ensurePath: a parent is missing and cannot be created")
                }
                missing.append(parent)
            case .failed(let error): throw error
            }
        }
    }

    /// Deletes a node and everything below it, any number, the lowest first: in transactions of up to 1,000 nodes, several at
    /// a time. Not one transaction: others may see a part of it, and nodes that others make meanwhile are deleted too.
    ///
    /// Takes memory for the names of all nodes. Cancelling the calling task leaves the rest where it is.
    /// - Throws: `noNode` if the node does not exist; `notEmpty` if others keep making nodes faster than they can be
    ///   deleted.
    public func deleteSubtree(_ path: String) async throws(ZooKeeperError) {
        try await deleteSubtree(path, batch: SubtreeDeletion.defaultBatch)
    }

    /// The same with so many nodes in a transaction at most, and with somebody who is told how far it is.
    package func deleteSubtree(
        _ path: String, batch: Int, progress: SubtreeProgress = SubtreeProgress()
    ) async throws(ZooKeeperError) {
        try await SubtreeDeletion(client: self, path: path, batch: batch, progress: progress).run()
    }
}
