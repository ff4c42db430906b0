public import ConclaveCore

extension SharedConfiguration {
    /// A value of a ``SharedConfiguration`` with its place in the node's history.
    public struct Revision: Sendable {
        /// The decoded value.
        public let value: Value
        /// The node's data version, which ``SharedConfiguration/publish(_:expecting:)`` compares.
        public let version: Int32
        /// The zxid that wrote this revision. It grows from revision to revision, even if the node is recreated.
        public let zxid: Zxid
        /// When this revision was written, in milliseconds since 1970 by the leader's clock.
        package let writtenMilliseconds: Int64
        /// How many revisions an update sequence skipped before this one, because they came too fast; 0 in its first
        /// element.
        ///
        /// If the node was ``recreated``, only revisions of the new node are counted.
        public let skipped: Int
        /// How many revisions since the update sequence's previous element failed decoding or validation.
        public let invalid: Int
        /// Whether the node was deleted and recreated since the update sequence's previous element.
        public let recreated: Bool
        /// Whether this revision comes from the backup file. If so, the servers may hold a different revision.
        public let isFromBackup: Bool

        /// What an update sequence has not delivered since its previous element.
        typealias Missed = (skipped: Int, invalid: Int, recreated: Bool)

        init(
            value: Value, version: Int32, zxid: Zxid, writtenMilliseconds: Int64, missed: Missed = (0, 0, false),
            isFromBackup: Bool = false
        ) {
            (self.value, self.version, self.zxid, self.writtenMilliseconds) = (
                value, version, zxid, writtenMilliseconds
            )
            (skipped, invalid, recreated) = missed
            self.isFromBackup = isFromBackup
        }
    }
}

extension SharedConfiguration.Revision: Equatable where Value: Equatable {}
extension SharedConfiguration.Revision: Hashable where Value: Hashable {}
