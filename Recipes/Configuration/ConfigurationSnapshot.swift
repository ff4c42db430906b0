import ConclaveClient
public import ConclaveCore

/// All values of one version of a ``ConfigurationSet``.
public struct ConfigurationSnapshot: Hashable, Sendable {
    /// The version's number. A rollback makes an earlier number current again.
    public let number: Int
    /// How many times the set has switched its current version, by publication or rollback.
    package let pointerVersion: Int32
    /// The zxid that made this version current. It grows with every publication and rollback.
    public let zxid: Zxid
    /// The values as bytes, by key. Swift treats canonically equivalent Unicode strings as equal, so if several keys
    /// are equivalent, only one of them appears here. ``value(of:as:)`` can still find each of them.
    public let values: [String: [UInt8]]
    let content: [NodeName: [UInt8]]
    /// How many publications and rollbacks the update sequence has skipped since its previous element.
    public internal(set) var skipped = 0

    /// - Parameter pointer: the `Stat` of the set's node at the time when it named this version as current.
    init(number: Int, pointer: Stat, content: [NodeName: [UInt8]]) {
        self.number = number
        pointerVersion = pointer.version
        zxid = pointer.mzxid
        self.content = content
        values = content.byText
    }

    /// Decodes the value of a key; returns `nil` if the version has no such key.
    ///
    /// - Throws: the decoding error if the data is invalid.
    public func value<Value: ConfigurationValue>(of key: String, as type: Value.Type = Value.self) throws -> Value? {
        try content[NodeName(key)].map { try ValueCoding<Value>.configuration.decode($0, in: "the key \(key)") }
    }

    /// Decodes the value of a key as a `Codable` type; see ``ConfigurationValue``.
    @_disfavoredOverload
    public func value<Value: Codable & Sendable>(of key: String, as type: Value.Type = Value.self) throws -> Value? {
        try content[NodeName(key)].map { try ValueCoding<Value>.codableConfiguration.decode($0, in: "the key \(key)") }
    }
}

extension ConfigurationSet {
    /// An editable version of a ``ConfigurationSet`` that has not been published yet.
    public struct Draft: Sendable {
        var content: [NodeName: [UInt8]]

        /// The values as bytes, by key; see ``ConfigurationSnapshot/values``.
        public var values: [String: [UInt8]] {
            get { content.byText }
            set {
                for key in content.byText.keys where newValue[key] == nil { content[NodeName(key)] = nil }
                for (key, bytes) in newValue { content[NodeName(key)] = bytes }
            }
        }

        /// Sets one value.
        ///
        /// JSON fields that the type does not know are kept, as in ``SharedConfiguration/publish(_:expecting:)``. If
        /// that is impossible, the call throws ``InvalidConfiguration``. To drop such fields, remove the key first.
        public mutating func set<Value: ConfigurationValue>(_ key: String, to value: Value) throws {
            try set(key, to: value, coding: .configuration)
        }

        /// Sets a key to a `Codable` value; see ``ConfigurationValue``.
        @_disfavoredOverload
        public mutating func set<Value: Codable & Sendable>(_ key: String, to value: Value) throws {
            try set(key, to: value, coding: .codableConfiguration)
        }

        private mutating func set<Value>(_ key: String, to value: Value, coding: ValueCoding<Value>) throws {
            let name = NodeName(key)
            content[name] = try coding.bytes(publishing: value, over: content[name], in: "the key \(key)", isEdit: true)
        }

        /// Removes a key.
        public mutating func remove(_ key: String) { content[NodeName(key)] = nil }
    }
}

extension [NodeName: [UInt8]] {
    /// The same entries, keyed by `String`. Where Swift considers several keys equal, the bytewise first key wins.
    fileprivate var byText: [String: [UInt8]] {
        [String: [UInt8]](sorted { $0.key < $1.key }.map { ($0.key.text, $0.value) }) { first, _ in first }
    }
}

extension ConfigurationSet {
    /// A sequence that yields the current snapshot, if there is one, and then each newer snapshot. A subscriber that
    /// falls behind skips to the newest.
    ///
    /// The sequence continues after a lost connection. It ends when the iterating task is cancelled, and throws when
    /// the session is over and no new session follows.
    public var updates: some AsyncSequence<ConfigurationSnapshot, ZooKeeperError> & Sendable {
        FeedSequence { SnapshotFeed(set: self, pointer: NodeFollower(of: path, from: sessions)) }
    }

    /// Follows the current version of a set.
    private struct SnapshotFeed: Feed {
        let set: ConfigurationSet
        let pointer: NodeFollower
        var last: ConfigurationSnapshot?

        mutating func next() async throws(ZooKeeperError) -> ConfigurationSnapshot? {
            while let read = try await pointer.next() {
                guard read != nil else { continue }
                let current: ConfigurationSnapshot?
                do {
                    current = try await set.current()
                } catch {
                    if error.code == .cancelled { return nil }
                    throw error
                }
                // Skip duplicates: a snapshot can be newer than the event that caused its read, and the next event
                // then yields it again. Compare the content too, because a rebuilt ensemble reuses zxids.
                guard var snapshot = current, snapshot.zxid != last?.zxid || snapshot.content != last?.content
                else { continue }
                let steps = last.map { Int(snapshot.pointerVersion &- $0.pointerVersion) } ?? 1
                last = snapshot
                snapshot.skipped = steps > 1 ? steps - 1 : 0
                return snapshot
            }
            return nil
        }
    }
}
