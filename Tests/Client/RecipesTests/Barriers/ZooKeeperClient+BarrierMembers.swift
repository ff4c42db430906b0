import ConclaveClient
import ConclaveCore
import ConclaveSystem

@testable import Recipes

extension ZooKeeperClient {
    /// Waits until a barrier has exactly `count` members, or until `reached` has fired.
    func waitForMembers(_ count: Int, of path: String, unless reached: OneShot<Void>? = nil) async throws {
        while reached?.value == nil {
            do {
                guard let change = try await changeUnless(count, membersOf: path) else { return }
                if reached == nil { _ = try await change.fired() } else { await Task.yield() }
            } catch {
                // The node may have been removed since it was seen.
                guard error.code == .noNode else { throw error }
            }
        }
    }

    private func changeUnless(_ count: Int, membersOf path: String) async throws(ZooKeeperError) -> Watch? {
        let parent = try await watchExists(path)
        guard parent.stat != nil else { return count == 0 ? nil : parent.change }
        let look = try await watchChildren(of: path)
        let members = look.children.names.filter { $0 != DoubleBarrierNodes.readyName }
        return members.count == count ? nil : look.change
    }
}
