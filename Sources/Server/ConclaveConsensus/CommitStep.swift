/// How much a leader or a learner commits before its caller has applied it and asks for more.
///
/// A thousand writes may be committed at once, and each may have thousands of watchers: in one piece that would hold up heartbeats.
package struct CommitStep: Sendable {
    private var left: Int

    package static let unlimited = CommitStep(left: .max)

    private init(left: Int) { self.left = left }

    /// Some tens of milliseconds of work, if each of so many connections watches what is written.
    package init(connections: Int) { left = max(1, 20_000 / (1 + connections / 16)) }

    var isUsedUp: Bool { left <= 0 }

    /// Counts a transaction; a long one may be a multi of many.
    mutating func count(bytes: Int) { left -= 1 + bytes / 128 }
}
