import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Recipes

/// The name and description that `conclave inspect` prints for a path that has no holders or waiters.
package struct PathKind: Equatable, Sendable {
    /// The data read from the path and the nodes around it.
    package struct Facts: Sendable {
        let path: String
        let node: NodeData
        /// The names of the children, excluding the `_pin` child that keeps a container alive.
        let children: [String]
        /// The data of the first child, if it could be read.
        let sample: NodeData?
        /// Whether the path has a sibling that holds a queue's bookkeeping nodes.
        let hasQueueState: Bool
    }

    /// The `kind` field of the JSON output, on which scripts rely.
    package let name: String
    /// The description that is printed after the path.
    package let text: String

    static let free = "nobody holds, nobody waits"
    /// A path that does not exist. It is described like a free lock, because a free lock leaves no node.
    static let missing = PathKind(name: "missing", text: free)

    private init(_ name: String, _ text: String, see command: String? = nil) {
        self.name = name
        self.text = text + (command.map { "; see '\(Tool.name) \($0)'" } ?? "")
    }

    init(name: String, text: String) { self.init(name, text) }

    init(_ facts: Facts) {
        self = Self.byNames(facts) ?? Self.byData(facts) ?? Self.bySample(facts) ?? Self.plain(facts)
    }

    /// Recipes whose children have fixed names.
    private static func byNames(_ facts: Facts) -> PathKind? {
        let (path, names) = (facts.path, facts.children)
        let items = names.count { QueueMarks.beginsAsItem(Array($0.utf8)[...]) && $0.last?.isNumber == true }
        if items > 0 || facts.hasQueueState {
            return .init("queue", "a queue with \(count(items, "item"))", see: "queue list \(path)")
        }
        if AgreementChild.covers(names) {
            return .init("agreement", "an agreement", see: "agree status \(path)")
        }
        if CommandChannelChild.covers(names) {
            return .init("commands", "a command channel", see: "commands status \(path)")
        }
        if PartitionerChild.covers(names) {
            return .init(
                "partitioner", "work that is partitioned among members",
                see: "members list \(path + PartitionerChild.members.suffix)")
        }
        if WorkerSlotsChild.covers(names), names.contains(WorkerSlotsChild.slots.rawValue) {
            return .init("worker-ids", "worker ids", see: "shell ls \(path + WorkerSlotsChild.slots.suffix)")
        }
        if SemaphoreChild.covers(names) { return .init("semaphore", free) }
        if OnceChild.covers(names) { return .init("once", free) }
        if ScheduleChild.covers(names) && names != [ScheduleChild.state.rawValue] {
            return .init("schedule", "a schedule that no scheduler has kept yet")
        }
        if ConfigurationChild.covers(names) { return value(facts, "a configuration") }
        return nil
    }

    /// Recipes that mark their node.
    private static func byData(_ facts: Facts) -> PathKind? {
        let (path, bytes) = (facts.path, facts.node.bytes)
        let text = String(decoding: bytes, as: UTF8.self)
        if bytes == RecipeMarks.sequentialIDs { return .init("ids", "sequential ids", see: "id --help") }
        if bytes.count == 10, let version = Int(text), facts.children.contains(text) {
            return .init(
                "configuration-set", "a set of configuration values, version \(version)",
                see: "shell ls \(path)/\(text)")
        }
        if let number = RecipeMarks.counter(bytes) {
            return .init("counter", "a counter, or ids in blocks, at \(number)", see: "counter get \(path)")
        }
        guard let barrier = CountBarrierValue(bytes), let sample = facts.sample else { return nil }
        let there = "\(facts.children.count) of \(barrier.count)"
        return sample.stat.isOfSession
            ? .init("barrier", "a barrier; \(there) are there") : .init("latch", "a latch; \(there) have counted")
    }

    /// Recipes whose children are all alike.
    private static func bySample(_ facts: Facts) -> PathKind? {
        guard let sample = facts.sample else { return nil }
        let (path, number) = (facts.path, facts.children.count)
        if RecipeMarks.isServiceInstance(sample.bytes) {
            return .init("service", "a service with \(count(number, "instance"))", see: "services --help")
        }
        if RecipeMarks.isProgressReport(sample.bytes) {
            return .init("progress", "a progress board", see: "progress show \(path)")
        }
        if facts.children.contains(RecipeMarks.readyName) {
            return .init("double-barrier", "a double barrier with \(count(number - 1, "member")) inside")
        }
        guard sample.stat.isOfSession else { return nil }
        return .init(
            "group", "a group, or a double barrier that waits, with \(count(number, "member"))",
            see: "members list \(path)")
    }

    private static func plain(_ facts: Facts) -> PathKind {
        let number = facts.children.count
        if number > 0 { return .init("node", "a node with \(number) \(number == 1 ? "child" : "children"); \(free)") }
        let stat = facts.node.stat
        // An empty node that has had children is probably a lock whose contenders have all left.
        if facts.node.bytes.isEmpty, stat.version == 0, stat.cversion > 0 { return .init("lock", free) }
        if stat.cversion > 0 {
            return CountBarrierValue(facts.node.bytes) == nil
                ? value(facts, "a value") : value(facts, "a barrier at which nobody waits, or a value")
        }
        // A gate is closed while its node exists, regardless of the data, so any unmodified node could be a gate.
        return value(facts, stat.version == 0 ? "a closed gate, or a value" : "a value")
    }

    private static func value(_ facts: Facts, _ what: String) -> PathKind {
        let size = count(facts.node.bytes.count, "byte")
        return .init("value", "\(what): version \(facts.node.stat.version), \(size)", see: "config get \(facts.path)")
    }

    static func count(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
}
