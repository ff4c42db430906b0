/// Limits how many transactions a leader or learner commits before its caller has applied them and asks for more.
///
/// A thousand writes may commit at once, each with thousands of watchers. Applying them all in one piece would delay
/// heartbeats.
package struct CommitStep: Sendable {
    private var left: Int

    package static let unlimited = CommitStep(left: .max)

    private init(left: Int) { self.left = left }

    /// Allows some tens of milliseconds of work, assuming that every connection watches the written nodes.
    package init(connections: Int) { left = max(1, 20_000 / (1 + connections / 16)) }

    var isUsedUp: Bool { left <= 0 }

    /// Charges one transaction to the step. A long transaction costs more, because it may be a multi with many
    /// operations.
    mutating func count(bytes: Int) { left -= 1 + bytes / 128 }
}
