public import ConclaveCore
import ConclaveReplica

extension LocalQuorum {
    /// Optional server features, all off by default. Each corresponds to a configuration key.
    public struct Modes: OptionSet, Hashable, Sendable {
        /// The bit mask of the enabled modes.
        public let rawValue: Int

        /// Makes modes from their bits.
        public init(rawValue: Int) { self.rawValue = rawValue }

        /// A server that has had no leader for two seconds serves reads to clients that allow read-only mode. Key
        /// `readonlymode.enabled`.
        public static let readOnly = Modes(rawValue: 1)
        /// New sessions exist only on the client's server. They are cheap, cannot own ephemeral nodes, and end when the
        /// client moves to another server. Key `localSessionsEnabled`.
        public static let localSessions = Modes(rawValue: 2)
        /// Creating an ephemeral node upgrades a local session to a global session. Key
        /// `localSessionsUpgradingEnabled`.
        public static let localSessionsUpgrading = Modes(rawValue: 4)

        func apply(to settings: inout EnsembleSettings) {
            settings.readOnlyModeEnabled = contains(.readOnly)
            settings.localSessionsEnabled = contains(.localSessions)
            settings.localSessionsUpgradingEnabled = contains(.localSessionsUpgrading)
        }
    }

    /// Returns whether a server is in read-only mode because it has no leader.
    /// - Throws: `.badArguments` if there is no such server.
    package func isReadOnly(_ id: ServerID) throws(ZooKeeperError) -> Bool { try member(id).role == .readOnly }

    /// Waits until a server is in read-only mode, which never happens without ``Modes/readOnly``.
    ///
    /// - Throws: `.badArguments` if there is no such server, `.cancelled`.
    public func untilReadOnly(_ id: ServerID) async throws(ZooKeeperError) {
        _ = try member(id)
        _ = try await shared.until { state -> Bool? in
            state.members.contains { $0.id == id && $0.role == .readOnly } ? true : nil
        }
    }
}
