import ConclaveClient
import ConclaveCore

extension TestEnsemble {
    /// A fault that a run has inflicted on a replica.
    public struct ReplicaFault: Hashable, Sendable, CustomStringConvertible {
        /// What happens to the replica. Later releases may add more kinds.
        public struct Kind: Hashable, Sendable, CustomStringConvertible {
            enum Action: String {
                case freeze, crash, deploy
            }

            let action: Action

            /// The replica waits at its pause points until its session has expired and the other replicas have worked.
            /// Then it goes on, and learns of its loss only a moment later.
            public static let freeze = Kind(action: .freeze)
            /// The replica's pause points throw, it reaches no server, and its session expires. A new replica starts.
            public static let crash = Kind(action: .crash)
            /// The replica is cancelled, as by SIGTERM under `stopsOnSignal: true`. A new replica starts.
            public static let deploy = Kind(action: .deploy)

            /// The name of the kind.
            public var description: String { action.rawValue }
        }

        /// What has happened to the replica.
        public let kind: Kind
        /// The number of the replica. Replicas are numbered from 1 in the order in which they start.
        public let replica: Int
        /// The label of the pause point, if it has one.
        public let label: String?
        /// The file and the line of the pause point.
        public let place: String
        let recipe: RecipeStep?

        /// The kind, the replica, the pause point and its recipe on one line.
        public var description: String {
            "\(kind) of replica \(replica) at " + (label.map { "\"\($0.visible())\", " } ?? "") + place
                + (recipe.map { ", inside " + $0.subject } ?? "")
        }
    }

    /// The error of a run that could not be completed.
    public struct RunFailure: Error, CustomStringConvertible {
        /// What went wrong, in words.
        public let message: String
        /// The number of the replica that has thrown, failed a check or not stopped, or `nil` if work was lacking.
        public let replica: Int?
        /// The error that the replica has thrown, if any.
        public let underlying: (any Error)?
        /// The faults that had been inflicted.
        public internal(set) var faults: [ReplicaFault] = []

        /// The message, and the last fault.
        public var description: String { message + (faults.last.map { "; the last fault was a \($0)" } ?? "") }
    }
}
