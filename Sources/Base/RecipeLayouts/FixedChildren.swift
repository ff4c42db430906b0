import ConclaveCore

/// The children with fixed names that a recipe keeps below its path.
package protocol FixedChildren: RawRepresentable<String>, CaseIterable, Sendable {}

extension FixedChildren {
    /// The child's name with a leading slash, for appending to the recipe's path.
    package var suffix: String { "/" + rawValue }

    package func path(below parent: String) -> String { NodePath.text(of: rawValue, below: parent) }

    package func path(below parent: NodePath) -> NodePath { parent.appending(rawValue.utf8) }

    package func isName(_ name: ArraySlice<UInt8>) -> Bool { name.elementsEqual(rawValue.utf8) }

    /// Returns whether `children` is not empty and contains only this recipe's fixed names.
    package static func covers(_ children: [String]) -> Bool {
        !children.isEmpty && children.allSatisfy { Self(rawValue: $0) != nil }
    }
}

package enum AgreementChild: String, FixedChildren { case changes, inboxes, participants }
package enum CommandChannelChild: String, FixedChildren { case commands, clients, online }
package enum ConfigurationChild: String, FixedChildren {
    case history, applied
    /// The underscores keep these apart from the settings that an application stores below another setting.
    case trial = "_trial", replicas = "_replicas"
}
package enum OnceChild: String, FixedChildren { case runners, done }
package enum PartitionerChild: String, FixedChildren { case members, assigner, assignment, shares }
package enum ScheduleChild: String, FixedChildren { case state, control, schedulers }
package enum SemaphoreChild: String, FixedChildren { case locks, leases }
package enum WorkerSlotsChild: String, FixedChildren { case slots, queue }
/// The children of kazoo's `LockingQueue`. `entries` holds the items, and `taken` holds a claim node, named after its
/// item, for each item that a consumer has taken.
package enum LockingQueueChild: String, FixedChildren { case entries, taken }
/// A queue's bookkeeping nodes. Their parent is a sibling of the queue, whose name ends in ``QueueMarks/stateSuffix``.
package enum QueueStateChild: String, FixedChildren {
    case claims, marks, takers, putters
    /// A lock's key never becomes a name that begins with an underscore, and the list of other such names is fixed.
    case paused = "_paused", due = "_due", failures = "_failures", limit = "_limit", stamp = "_stamp"
    /// The pauses that release 0.4.0 stores.
    case earlierPauses = "_pauses"
}
