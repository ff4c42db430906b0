public import ConclaveCore
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// Does all operations or none, at one zxid; each sees the effects of those before it.
    ///
    /// - Parameter operations: any number whose request is no longer than ``Options/maximumFrameBytes`` and the servers'
    ///   `jute.maxbuffer`; else `badArguments` with both numbers, and nothing was done.
    /// - Returns: a result for each operation, in their order.
    /// - Throws: what the first operation that failed would have thrown, with its path, and its index in the message.
    @discardableResult
    public func transaction(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
        let outcome = await driver.outcome(
            of: try driver.request(operations), SessionDriver.name(of: operations), operations.first?.path
        ) { SessionDriver.failure($0, of: operations) }
        return try driver.results(outcome, of: operations)
    }
}
