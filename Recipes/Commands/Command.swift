/// A command that a client of a ``CommandChannel`` has received.
public struct Command: Hashable, Sendable {
    /// The command's sequence number, which is greater than the numbers of all earlier commands in the channel.
    public let number: Int32
    /// The command's payload.
    public let data: [UInt8]
    /// When the command was published, in milliseconds since 1970 by the leader's clock.
    package let publishedMilliseconds: Int64
    /// Whether an earlier run of this client started the command without acknowledging it. That run may have executed
    /// any part of the command.
    public let isRepeated: Bool
    /// How many earlier commands were removed before this client reached them.
    public let missed: Int

    package init(number: Int32, data: [UInt8], publishedMilliseconds: Int64, isRepeated: Bool, missed: Int) {
        self.number = number
        self.data = data
        self.publishedMilliseconds = publishedMilliseconds
        self.isRepeated = isRepeated
        self.missed = missed
    }

    /// The command's payload, decoded as UTF-8.
    public var text: String { String(decoding: data, as: UTF8.self) }
}

extension CommandChannel {
    /// The result of a command at one client, stored as JSON in that client's acknowledgement.
    public struct Reply: Codable, Hashable, Sendable, ConfigurationValue {
        /// The text that the client's handler returned, or the description of its error.
        public var text: String
        /// Whether the command failed.
        public var failed: Bool

        /// Creates a result.
        package init(_ text: String = "", failed: Bool = false) {
            self.text = text
            self.failed = failed
        }
    }
}

/// A client's position in the channel, stored as JSON in the client's persistent node.
package struct CommandProgress: Codable, Hashable, Sendable, ConfigurationValue {
    /// The number of the last command that was acknowledged or skipped; -1 before the first.
    package var applied: Int32
    /// The number of the last command that was started.
    package var started: Int32

    package init(applied: Int32, started: Int32) {
        self.applied = applied
        self.started = started
    }
}

extension CommandChannel {
    /// The state of a command, as a controller sees it.
    public struct Status: Hashable, Sendable {
        /// One client's acknowledgement.
        public struct Acknowledgement: Hashable, Sendable {
            /// The client's name.
            public let client: String
            /// The result that the client reported; `nil` if the acknowledgement cannot be decoded.
            public let result: CommandChannel.Reply?
            /// When the client acknowledged the command, in milliseconds since 1970 by the leader's clock.
            package let milliseconds: Int64
        }

        /// A client that has not acknowledged yet.
        public struct Pending: Hashable, Sendable {
            /// The client's name.
            public let client: String
            /// Whether the client is online.
            public let isOnline: Bool
            /// Whether the client has started the command.
            public let hasStarted: Bool
        }

        /// The command's sequence number.
        public let number: Int32
        /// The command's payload.
        public let data: [UInt8]
        /// When the command was published, in milliseconds since 1970 by the leader's clock.
        package let publishedMilliseconds: Int64
        /// The acknowledgements so far, sorted by client name.
        public let acknowledged: [Acknowledgement]
        /// The clients that have not acknowledged the command yet, sorted by name.
        public let pending: [Pending]

        /// Whether every client has acknowledged the command.
        public var isComplete: Bool { pending.isEmpty }
    }
}
