import ConclaveCore

/// The children with fixed names that a recipe keeps below its path. NodeLayouts.md draws them.
package protocol FixedChildren: RawRepresentable<String>, CaseIterable, Sendable {}

extension FixedChildren {
    /// A slash and the name.
    package var suffix: String { "/" + rawValue }

    package func path(below parent: String) -> String { NodePath.text(of: rawValue, below: parent) }

    package func path(below parent: NodePath) -> NodePath { parent.appending(rawValue.utf8) }

    package func isName(_ name: ArraySlice<UInt8>) -> Bool { name.elementsEqual(rawValue.utf8) }

    /// Whether a node has children, and only those of this recipe.
    package static func covers(_ children: [String]) -> Bool {
        !children.isEmpty && children.allSatisfy { Self(rawValue: $0) != nil }
    }
}

package enum AgreementChild: String, FixedChildren { case changes, inboxes, participants }
package enum CommandChannelChild: String, FixedChildren { case commands, clients, online }
package enum ConfigurationChild: String, FixedChildren { case history, applied }
package enum OnceChild: String, FixedChildren { case runners, done }
package enum PartitionerChild: String, FixedChildren { case members, assigner, assignment, shares }
package enum ScheduleChild: String, FixedChildren { case state, control, schedulers }
package enum SemaphoreChild: String, FixedChildren { case locks, leases }
package enum WorkerSlotsChild: String, FixedChildren { case slots, queue }
/// kazoo's `LockingQueue`: the items, and a claim of the same name for each one that is taken.
package enum LockingQueueChild: String, FixedChildren { case entries, taken }
/// These lie beside the queue, below the node with ``QueueMarks/stateSuffix``.
package enum QueueStateChild: String, FixedChildren { case claims, marks, takers, putters }
