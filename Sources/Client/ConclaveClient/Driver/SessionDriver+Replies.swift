import ConclaveCore
import ConclaveSession
import ConclaveWire

/// Builds requests and decodes replies, for both single calls and calls in a ``Pipeline``.
extension SessionDriver {
    func request(_ operation: WriteOperation) throws(ZooKeeperError) -> ClientRequest {
        switch operation {
        case .create(let path, let data, let mode, let given):
            let full = try fullPath(path, for: "create", sequential: mode.isSequential)
            return .create(CreateRequest(path: full, data: data, acl: acl(given), mode: mode, wantsStat: true))
        case .delete(let path, let version):
            return .delete(path: try fullPath(path, for: "delete"), version: try expected(version, at: path))
        case .setData(let path, let data, let version):
            return .setData(
                path: try fullPath(path, for: "setData"), data: data, version: try expected(version, at: path))
        case .check(let path, let version):
            return .check(path: try fullPath(path, for: "check"), version: try expected(version, at: path))
        }
    }

    /// Returns the version for a request. Throws `badArguments` for -1, which would make the request unconditional.
    func expected(_ version: Int32?, at path: String) throws(ZooKeeperError) -> Int32 {
        guard version == WriteOperation.anyVersion else { return version ?? WriteOperation.anyVersion }
        throw ZooKeeperError(
            .badArguments, path: path,
            message: "the version -1 cannot be checked; pass nil for any version, "
                + "or write the node once if its version has wrapped around to -1")
    }

    func created(_ outcome: RequestOutcome, _ path: String) throws(ZooKeeperError) -> ZooKeeperClient.CreatedNode {
        let reply = try body(outcome, "create", path)
        guard case .created(let created, let stat) = reply else { throw unexpected(reply, "create", path) }
        return ZooKeeperClient.CreatedNode(path: chroot.visible(created), stat: stat)
    }

    func data(_ outcome: RequestOutcome, _ path: String) throws(ZooKeeperError) -> NodeData {
        let reply = try body(outcome, "getData", path)
        guard case .data(let data, let stat) = reply else { throw unexpected(reply, "getData", path) }
        return NodeData(data: data, stat: stat)
    }

    func unsortedChildren(_ outcome: RequestOutcome, _ path: String) throws(ZooKeeperError) -> Children {
        let reply = try body(outcome, "getChildren", path)
        guard case .children(let names, let stat) = reply else { throw unexpected(reply, "getChildren", path) }
        return Children(names: names, stat: stat)
    }

    func children(_ outcome: RequestOutcome, _ path: String) throws(ZooKeeperError) -> Children {
        let unsorted = try unsortedChildren(outcome, path)
        return Children(names: unsorted.names.sorted(), stat: unsorted.stat)
    }

    // MARK: Transactions

    static func name(of operations: [WriteOperation]) -> String { "transaction of \(operations.count) operations" }

    func request(_ operations: [WriteOperation]) throws(ZooKeeperError) -> ClientRequest {
        var requests: [ClientRequest] = []
        requests.reserveCapacity(operations.count)
        for operation in operations { requests.append(try request(operation)) }
        return .multi(requests)
    }

    func results(
        _ outcome: RequestOutcome, of operations: [WriteOperation]
    ) throws(ZooKeeperError) -> [OperationResult] {
        lazy var attempted = Self.name(of: operations)
        guard case .reply(let reply) = outcome else { throw error(outcome, attempted, operations.first?.path) }
        guard case .multi(let results) = reply else { throw unexpected(reply, attempted, nil) }
        if let failure = Self.failure(reply, of: operations) { throw failure }
        guard results.count == operations.count else { throw unexpected(reply, attempted, nil) }
        var translated: [OperationResult] = []
        translated.reserveCapacity(results.count)
        for result in results {
            switch result {
            case .created(let path, let stat): translated.append(.created(path: chroot.visible(path), stat: stat))
            case .deleted: translated.append(.deleted)
            case .dataSet(let stat): translated.append(.dataSet(stat))
            case .checked: translated.append(.checked)
            case .data, .children, .failed: throw unexpected(reply, attempted, nil)
            }
        }
        return translated
    }

    /// Returns the error of the first failed operation in a transaction's reply, or `nil` if no operation failed.
    static func failure(_ reply: ReplyBody, of operations: [WriteOperation]) -> ZooKeeperError? {
        guard case .multi(let results) = reply, let (index, code) = MultiResult.firstFailure(in: results) else {
            return nil
        }
        guard operations.indices.contains(index) else {
            return ZooKeeperError(code, message: "transaction: \(code.explanation)")
        }
        let operation = operations[index]
        let name =
            switch operation {
            case .create: "create"
            case .delete: "delete"
            case .setData: "setData"
            case .check: "check"
            }
        let message = "transaction, operation \(index) of \(operations.count) (\(name)): \(code.explanation)"
        return ZooKeeperError(code, path: operation.path, message: message)
    }
}
