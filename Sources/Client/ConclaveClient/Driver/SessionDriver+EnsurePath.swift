import ConclaveCore
import ConclaveSession
import ConclaveWire

extension SessionDriver {
    enum CreateResult {
        case exists
        case noParent
        case failed(ZooKeeperError)
    }

    /// Creates a persistent node unless it already exists. `path` includes the chroot prefix, and `asked` is the user's
    /// path for error messages.
    func createIfMissing(_ path: NodePath, _ acl: [ACL], asked: String) async -> CreateResult {
        if path == .root { return .exists }
        let request = CreateRequest(path: path, data: [], acl: self.acl(acl), mode: .persistent, wantsStat: false)
        let outcome = await outcome(of: .create(request), "ensurePath", asked)
        switch outcome {
        case .reply, .refused(.nodeExists): return .exists
        case .refused(.noNode): return .noParent
        case .refused, .failed: break
        }
        do throws(ZooKeeperError) {
            _ = try body(outcome, "ensurePath", asked)
            return .exists
        } catch {
            // The client lacks permission to create the node, but the node may already exist.
            guard error.code == .noAuth else { return .failed(error) }
            let found = await self.outcome(of: .exists(path: path, watch: false), "ensurePath", asked)
            if case .reply = found { return .exists }
            return .failed(error)
        }
    }
}
