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

    static func describing(_ facts: Facts) -> PathKind {
        let (path, names, bytes) = (facts.path, facts.children, facts.node.bytes)
        let items = names.count { QueueMarks.beginsAsItem(Array($0.utf8)[...]) && $0.last?.isNumber == true }
        let child = facts.sample.map { (Array(names[0].utf8)[...], $0.bytes, $0.stat.isOfSession) }
        let recognised = RecipeKind(data: bytes, child: child, listing: names) { names.contains($0) }
        let kind = items > 0 || facts.hasQueueState ? .queue : recognised ?? .value
        func described(_ text: String, see command: String? = nil) -> PathKind {
            PathKind(name: kind.rawValue, text: text + (command.map(hint) ?? ""))
        }
        switch (kind, CountBarrierValue(bytes)?.count) {
        case (.queue, _): return described("a queue")
        case (.agreement, _): return described("an agreement", see: "agree status \(path)")
        case (.commands, _): return described("a command channel", see: "commands status \(path)")
        case (.partitioner, _):
            let members = path + PartitionerChild.members.suffix
            return described("work that is partitioned among members", see: "members list \(members)")
        case (.workerIDs, _): return described("worker ids", see: "shell ls \(path + WorkerSlotsChild.slots.suffix)")
        case (.lock, _), (.election, _), (.semaphore, _), (.once, _): return described(free)
        case (.schedule, _): return described("a schedule that no scheduler has kept yet")
        case (.configuration, _): return value(facts, "a configuration")
        case (.ids, _): return described("sequential ids", see: "id --help")
        case (.configurationSet, _):
            let name = String(decoding: bytes, as: UTF8.self)
            let text = "a set of configuration values, version \(Int(name) ?? 0)"
            return described(text, see: "shell ls \(path)/\(name)")
        case (.counter, _):
            let number = RecipeMarks.counter(bytes) ?? 0
            return described("a counter, or ids in blocks, at \(number)", see: "counter get \(path)")
        case (.barrier, let wanted?): return described("a barrier; \(names.count) of \(wanted) are there")
        case (.latch, let wanted?): return described("a latch; \(names.count) of \(wanted) have counted")
        case (.service, _): return described("a service with \(count(names.count, "instance"))", see: "services --help")
        case (.progress, _): return described("a progress board", see: "progress show \(path)")
        case (.doubleBarrier, _): return described("a double barrier with \(count(names.count - 1, "member")) inside")
        case (.group, _), (.barrier, nil):
            let text = "a group, or a double barrier that waits, with \(count(names.count, "member"))"
            return PathKind(name: "group", text: text + hint("members list \(path)"))
        case (.value, _), (.latch, nil): return plain(facts)
        }
    }

    static func hint(_ command: String) -> String { "; see '\(Tool.name) \(command)'" }

    private static func plain(_ facts: Facts) -> PathKind {
        let number = facts.children.count
        let noun = number == 1 ? "child" : "children"
        if number > 0 { return PathKind(name: "node", text: "a node with \(number) \(noun); \(free)") }
        let stat = facts.node.stat
        if RecipeMarks.isGate(facts.node.bytes, stat) { return value(facts, "a closed gate") }
        // An empty node that has had children is probably a lock whose contenders have all left.
        if facts.node.bytes.isEmpty, stat.version == 0, stat.cversion > 0 { return PathKind(name: "lock", text: free) }
        if stat.cversion > 0 {
            return CountBarrierValue(facts.node.bytes) == nil
                ? value(facts, "a value") : value(facts, "a barrier at which nobody waits, or a value")
        }
        return value(facts, RecipeMarks.mayBeGate(facts.node.bytes, stat) ? "a closed gate, or a value" : "a value")
    }

    private static func value(_ facts: Facts, _ what: String) -> PathKind {
        let text = "\(what): version \(facts.node.stat.version), \(count(facts.node.bytes.count, "byte"))"
        return PathKind(name: "value", text: text + hint("config get \(facts.path)"))
    }

    static func count(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
}
