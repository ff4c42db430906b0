import ConclaveCore
import ConclaveStorage

/// What a leader tells operators about one of its learners.
package struct LearnerReport: Sendable {
    package let id: ServerID
    package let isObserver: Bool
    package let isUpToDate: Bool
    /// The newest transaction that the learner is known to have. It lags for observers, which send no acknowledgements.
    package let lastZxid: Zxid
    package let queuedPackets: Int
    package let queuedBytes: Int
}
