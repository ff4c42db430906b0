public import ConclaveCore

extension ZooKeeperClient {
    /// Creates a node and all its missing ancestors, including the chroot. Existing nodes are left unchanged.
    public func ensurePath(_ path: String, acl: [ACL] = .clientDefault) async throws(ZooKeeperError) {
        var missing = [try driver.fullPath(path, for: "ensurePath")]
        // Walk up until a create succeeds, then back down. If the parent exists, this costs only one request.
        while let next = missing.last {
            let outcome = await driver.createIfMissing(next, acl, asked: path)
            switch outcome {
            case .exists: missing.removeLast()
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

    /// Deletes a node and all its descendants, deepest first, in concurrent transactions of up to 1,000 nodes. The
    /// deletion is not atomic: other clients may see a partly deleted subtree, and nodes that they create meanwhile are
    /// deleted too.
    ///
    /// The names of all nodes are held in memory. Cancelling the calling task leaves the remaining nodes in place.
    /// - Throws: `noNode` if the node does not exist, or `notEmpty` if other clients keep creating nodes faster than
    ///   they can be deleted.
    public func deleteSubtree(_ path: String) async throws(ZooKeeperError) {
        try await deleteSubtree(path, batch: SubtreeDeletion.defaultBatch)
    }

    /// Deletes a subtree with at most `batch` nodes per transaction, and updates `progress` as it goes.
    package func deleteSubtree(
        _ path: String, batch: Int, progress: SubtreeProgress = SubtreeProgress()
    ) async throws(ZooKeeperError) {
        try await SubtreeDeletion(client: self, path: path, batch: batch, progress: progress).run()
    }
}
