import ConclaveCore

/// What a leader tells operators about one of its learners.
package struct LearnerReport: Sendable {
    package let id: ServerID
    package let isObserver: Bool
    package let isUpToDate: Bool
    /// The newest transaction that it is known to have. Observers acknowledge none.
    package let lastZxid: Zxid
    package let queuedPackets: Int
    package let queuedBytes: Int
}
