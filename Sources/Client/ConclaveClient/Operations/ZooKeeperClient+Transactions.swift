public import ConclaveCore
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// Performs the operations atomically, with one zxid. Each operation sees the effects of the operations before it.
    ///
    /// - Parameter operations: the operations, which together must fit within ``Options/maximumFrameBytes`` and the
    ///   servers' `jute.maxbuffer`. Otherwise the call has no effect and throws `badArguments`, stating the size and
    ///   the limit.
    /// - Returns: one result for each operation, in the same order.
    /// - Throws: the error of the first failed operation. The error has that operation's path, and its index is in the
    ///   message.
    @discardableResult
    public func transaction(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
        let outcome = await driver.outcome(
            of: try driver.request(operations), SessionDriver.name(of: operations), operations.first?.path
        ) { SessionDriver.failure($0, of: operations) }
        return try driver.results(outcome, of: operations)
    }
}
