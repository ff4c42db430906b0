import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// A request that a holder release its lock. As with Curator's `Revoker`, the request is a fixed message that
/// overwrites the data of the holder's node.
enum Revocation {
    static let message = ContenderMarks.revocation

    /// Writes the request; `false` if the node has gone, or belongs to a candidate and must not be written.
    static func request(_ path: String, with client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            guard let candidate = CandidateNode(at: path) else {
                try await client.setData(at: path, to: message)
                return true
            }
            let isWritten = try await candidate.writeUnlessLatchMayWatch(with: client) {
                conditions throws(ZooKeeperError) in
                try await client.transaction([.setData(path, message)] + conditions)
            }
            if !isWritten {
                candidate.warn("did not request a revocation, because it could stall a LeaderLatch", through: client)
            }
            return isWritten
        } catch let error where error.code == .noNode {
            return false
        }
    }
}

extension Hold {
    /// Waits until another client requests the release of this hold. Returns `false` if the hold ends first.
    func waitForRevocation() async throws(CancellationError) -> Bool {
        let result = await withTaskGroup(of: Bool?.self, returning: Bool?.self) { group in
            // The wait throws only when it is cancelled.
            group.addTask { [self] in (try? await ending.wait()).map { _ in false } }
            for node in nodes {
                group.addTask { [self] in await isAsked(at: node.path) ? true : nil }
            }
            while let answer = await group.next() {
                guard let answer else { continue }
                group.cancelAll()
                return answer
            }
            return nil
        }
        guard let result else { throw CancellationError() }
        return result
    }

    /// Watches the node at `path` until it contains a revocation request. Returns `false` if the task is cancelled, or
    /// if the hold, the node or the session ends first.
    private func isAsked(at path: String) async -> Bool {
        while isLive, !Task.isCancelled {
            do throws(ZooKeeperError) {
                let (node, change) = try await client.watchData(at: path)
                if node.bytes == Revocation.message { return true }
                _ = try await change.fired()
            } catch {
                if isLive { report(error, "the holder no longer notices requests to release") }
                guard error.code.isWorthReconnecting, await client.isConnectedAgain() else { return false }
            }
        }
        return false
    }
}
