import ConclaveClient
import ConclaveCore

extension ZooKeeperError {
    /// Returns the `deadlineExceeded` error of a recipe. During an outage its underlying error describes the outage,
    /// which makes `isUnavailable` true.
    ///
    /// A frozen server keeps its connection open for a while. It counts as an outage once it has left requests
    /// unanswered for half of the timeout, but at least for 50 ms and at most for a second.
    ///
    /// - Parameter wait: the session on which the call has waited, and the call's timeout. It is `nil` if the call
    ///   knows that it is behind somebody else, as after a single try or behind another task of this process.
    static func timeout(
        at path: String?, _ message: String? = nil, after wait: (client: ZooKeeperClient, timeout: Duration)? = nil
    ) -> ZooKeeperError {
        let outage = wait.flatMap {
            $0.client.outage(patience: min(max($0.timeout / 2, .milliseconds(50)), .seconds(1)))
        }
        return ZooKeeperError(.deadlineExceeded, path: path, message: message, underlying: outage)
    }
}
