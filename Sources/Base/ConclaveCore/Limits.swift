/// A limit: its default, what sets it, and what happens at it. The manual's page of limits is made from these values.
package struct Limit: Sendable {
    package enum Unit: String, Sendable {
        case bytes, sessions, connections, watches, operations, requests, items, nodes, seconds, times, members
    }

    /// What is limited, as the page names it.
    package let name: String
    /// The default.
    package let value: Int
    package let unit: Unit
    /// The key of the server's configuration file, or the client's option, that changes it; `nil` for none.
    package let setting: String?
    /// Who looks at it, and what becomes of what is beyond it.
    package let beyond: String
    /// Why it is there, or why it is as high as it is.
    package let reason: String

    package init(
        _ name: String, _ value: Int, _ unit: Unit, setting: String? = nil, beyond: String, reason: String
    ) {
        self.name = name
        self.value = value
        self.unit = unit
        self.setting = setting
        self.beyond = beyond
        self.reason = reason
    }
}

/// Every limit of what a server takes, keeps and hands on.
///
/// What a server takes from a client must fit into every later step: ``SizeLimits`` derives those from the first one.
package enum Limits {
    // MARK: From a client

    package static let request = Limit(
        "request", 1_048_575, .bytes, setting: "jute.maxbuffer",
        beyond: "The server refuses the request with BadArguments and both numbers; the connection goes on.",
        reason: "Apache's default. It limits what a server is sent, not what it answers.")

    /// Java's client sends its watches after a reconnection in pieces of 128 KiB of paths, and does not look at the answer.
    package static let watchRestoration = Limit(
        "list of watches after a reconnection", 524_288, .bytes,
        beyond: "The server closes the connection.",
        reason: "Clients bring their watches in pieces of 128 KiB, also where `jute.maxbuffer` is smaller.")

    package static let passedOver = Limit(
        "oversized request that is refused and skipped", 268_435_456, .bytes,
        beyond: "The server closes the connection.",
        reason: "A larger length means a framing error, not a request.")

    package static let writesInFlight = Limit(
        "writes of a server's clients that wait for their commit", 33_554_432, .bytes,
        beyond:
            "Clients with unanswered requests wait. The server reads 2 MiB ahead on each connection, and answers the pings in it.",
        reason: "Backpressure for large writes and slow disks. `globalOutstandingLimit` bounds their number.")

    package static let identities = Limit(
        "identities of a connection together", 262_144, .bytes,
        beyond: "The server refuses the credential with AuthFailed and closes the connection.",
        reason: "They travel with every write that a follower hands to its leader. This is room for 4,000.")

    package static let watchBytesPerConnection = Limit(
        "watches of a connection", 268_435_456, .bytes, setting: "conclave.maxWatchBytesPerConnection",
        beyond: "The server refuses the request that sets the watch with SystemError.",
        reason: "Room for a million watches: each counts its path and 200 bytes.")

    package static let watchBytes = Limit(
        "watches of all connections", 2_147_483_648, .bytes, setting: "conclave.maxWatchBytes",
        beyond: "The server refuses the request that sets the watch with SystemError.",
        reason: "Room for eight million watches.")

    package static let unreadBytes = Limit(
        "events that wait for a client that does not read", 67_108_864, .bytes,
        setting: "conclave.maxOutputBytesPerConnection",
        beyond: "The server closes the connection; the client comes back and is told what it missed.",
        reason: "Room for half a million events.")

    package static let multiRead = Limit(
        "answer to one read of many nodes", 67_108_864, .bytes,
        beyond: "The server refuses the request with MarshallingError; Conclave's client asks for half as many nodes.",
        reason: "A short request can ask for the same long list many times.")

    /// What a length in front of a frame can say.
    package static let answer = Limit(
        "answer", 2_147_483_647, .bytes,
        beyond: "The server refuses the request with MarshallingError.",
        reason: "The protocol has four bytes for a length.")

    package static let sessions = Limit(
        "sessions", 4_000_000, .sessions, setting: "conclave.maxSessions",
        beyond: "The server closes the connection that asks for one more, and warns.",
        reason: "A gigabyte of memory.")

    // MARK: Between servers

    package static let transaction = Limit(
        "transaction", 2_097_150, .bytes, setting: "jute.maxbuffer.extrasize",
        beyond:
            "The leader refuses the request that would become it with BadArguments, before anybody is sent anything.",
        reason: "What an Apache server with the same settings reads: `jute.maxbuffer` and as much again.")

    package static let packet = Limit(
        "packet from a learner", 67_108_864, .bytes,
        beyond: "The leader closes the learner's connection.",
        reason: "A request, its identities and what is around them fit, also if the learner's limits are higher.")

    // MARK: On the disk

    package static let entry = Limit(
        "transaction, path or value in a log or snapshot, or from a leader", 1_073_741_824, .bytes,
        beyond: "The server treats the file as corrupt, or looks for another leader.",
        reason: "Whatever a server has ever taken it can read back, also after its limits were lowered.")

    /// In the order of the manual's page.
    package static let ofServers: [(title: String, limits: [Limit])] = [
        (
            "From a client",
            [
                request, watchRestoration, passedOver, writesInFlight, identities, watchBytesPerConnection, watchBytes,
                unreadBytes, multiRead, answer, sessions,
            ]
        ), ("Between servers", [transaction, packet]), ("On the disk", [entry]),
    ]
}

/// The sizes that follow from each other: whatever fits into one of them fits into the next, by construction.
///
/// ```
/// request + identities ─▶ packet to the leader ─▶ transaction ─▶ packet to learners ─▶ log, snapshot, replay
/// ```
package struct SizeLimits: Equatable, Sendable {
    /// The longest request of a client.
    package var requestBytes: Int
    /// What the identities of one connection may take together.
    package var identityBytes: Int
    /// The longest packet that a leader takes from a learner.
    package var packetBytes: Int
    /// The longest transaction that is made.
    package var transactionBytes: Int
    /// The longest transaction, path or value that is read back, or taken from a leader.
    package var entryBytes: Int

    /// What stands around a request in its packet: session, number, operation and lengths.
    private static let packetOverheadBytes = 1_024

    /// - Parameters:
    ///   - requestBytes: `jute.maxbuffer`.
    ///   - extraBytes: `jute.maxbuffer.extrasize`, at least 1,024; `nil` for as much as a request.
    package init(requestBytes: Int = Limits.request.value, extraBytes: Int? = nil) {
        self.requestBytes = requestBytes
        identityBytes = Limits.identities.value
        packetBytes = max(Limits.packet.value, requestBytes + Limits.identities.value + Self.packetOverheadBytes)
        entryBytes = Limits.entry.value
        transactionBytes = min(requestBytes + max(1_024, extraBytes ?? requestBytes), Limits.entry.value)
    }

    /// What the decoder of a client's connection takes in one piece.
    package var frameBytes: Int { max(requestBytes, Limits.watchRestoration.value) }
}
