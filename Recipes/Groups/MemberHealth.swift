extension HeartbeatMonitor {
    /// The condition of a member, as a ``HeartbeatMonitor`` sees it.
    public struct Health: Hashable, Sendable {
        /// Why a member counts as dead.
        public enum Cause: Hashable, Sendable {
            /// The member's node is gone, because the member left or its session ended.
            case gone
            /// The member's session is alive, but the member has sent no heartbeat for too long.
            case silent
        }

        /// The monitor's verdict on a member.
        public enum Condition: Hashable, Sendable {
            /// The member's node exists, and any expected heartbeats arrive in time.
            case alive
            /// The member's node exists, but its last heartbeat is older than the monitor's `suspectAfter`.
            case suspect
            /// The member has stopped. It becomes alive again if it sends a heartbeat or rejoins.
            case dead(Cause)
        }

        /// The name of the member's node.
        public let name: String
        /// Whether the member is alive, suspect or dead.
        public let condition: Condition
        /// The time of the member's last write, in milliseconds since 1970 by the leader's clock.
        package let lastBeatMilliseconds: Int64
        /// How long the member has been silent, by the monitor's clock. Time before the monitor's first poll does not
        /// count.
        public let silence: Duration
        /// The member as it was last seen.
        public let member: GroupMember
    }
}

extension HeartbeatMonitor {
    /// The health of a group's members at one poll of a ``HeartbeatMonitor``.
    public struct Report: Hashable, Sendable {
        /// The current members and the last thousand that have left since the monitor started, sorted by name.
        public let members: [HeartbeatMonitor.Health]
        /// The members whose condition has changed since the previous report; in the first report all of them.
        public let changed: [HeartbeatMonitor.Health]

        /// The members that are alive.
        public var alive: [HeartbeatMonitor.Health] { members.filter { $0.condition == .alive } }
    }
}
