import ConclaveClient
import ConclaveCore
import Recipes

/// What a client did and believed, recorded for the judges: its holds, its wake-ups, and its uses of what a hold
/// protects.
///
/// Times are true times in nanoseconds, which no process knows.
package struct RecipeJournal: Sendable {
    /// An interval in which a client may act as the holder.
    struct ValidInterval: Sendable {
        var from: Int64
        var until: Int64
    }

    enum Ending: Sendable {
        case released
        case lost(HoldLoss)
    }

    /// A grant and what became of it.
    struct Hold: Sendable {
        let holding: Holding
        let process: Int
        let session: SessionID
        /// The state in which the client saw its grant.
        let seenAt: Zxid
        let grantedAt: Int64
        let moment: UInt64
        var validIntervals: [ValidInterval] = []
        /// One entry for each time that the end of the hold was reported.
        var endings: [(ending: Ending, moment: UInt64)] = []
    }

    /// A use of an external resource by a client that believed it held, with the time at which it reached the resource.
    struct Use: Sendable {
        let path: String
        let token: Zxid
        let arrival: Int64
    }

    /// An addition to a counter and what the client was told about it, if anything.
    struct Addition: Sendable {
        let path: String
        let amount: Int64
        /// The amounts of the client's other additions that were in flight when this one began. It may share a write
        /// with them.
        let beside: [Int64]
        var isOver = false
        /// The counter's values before and after the addition.
        var change: SharedCounter.Change?
    }

    /// A list of members that a follower of a group received.
    struct GroupView: Sendable {
        let path: String
        let session: SessionID
        let members: [GroupMember]
        /// The newest state that the client had seen.
        let seenAt: Zxid
    }

    /// A value that the client tried to publish, with the zxid of its revision if it is known to be published.
    struct Publication: Sendable {
        let path: String
        let value: [UInt8]
        let expected: SharedConfiguration<[UInt8]>.Expectation
        var zxid: Zxid?
    }

    /// A revision that a subscriber was told of.
    struct Sighting: Sendable {
        let path: String
        let session: SessionID
        let revision: SharedConfiguration<[UInt8]>.Revision
    }

    /// A change that a `SubtreeCache` reported.
    struct CacheEvent: Sendable {
        let path: String
        let session: SessionID
        let change: CacheChange
        /// The newest state that the client had seen.
        let seenAt: Zxid
    }

    /// An attempt to update a set of values, with the values before and after it.
    struct Switch: Sendable {
        let path: String
        let before: [String: [UInt8]]
        let after: [String: [UInt8]]
        /// The zxid of the update, if it is known to have been published.
        var published: Zxid?
    }

    /// A set of values as it was read.
    struct Snapshot: Sendable {
        let path: String
        let snapshot: ConfigurationSnapshot
    }

    /// A command that the client tried to publish, with its number if it is known to be published.
    struct Order: Sendable {
        let path: String
        let data: [UInt8]
        var number: Int32?
    }

    /// A command that was given out to this client.
    struct GivenCommand: Sendable {
        let path: String
        let number: Int32
        let isRepeated: Bool
    }

    /// An item that the client tried to put into a queue.
    struct Put: Sendable {
        let path: String
        let payload: [UInt8]
        var isPut = false
    }

    /// Items that were taken out of a queue, or that a consumer has finished with.
    struct Take: Sendable {
        let path: String
        let payloads: [[UInt8]]
        var isByConsumer = false
    }

    /// A member's passage through a barrier, with the newest states that it had seen after entering and after leaving.
    struct Passage: Sendable {
        let path: String
        /// The path of the member's node, if it is known. Otherwise `identity`, the node's data, identifies the member.
        var node = ""
        let identity: String
        var enteredAt: Zxid?
        var leftAt: Zxid?
        var round: Int32?
        /// Whether the member was told that the barrier is broken.
        var isBroken = false
    }

    /// A wait at a gate or a latch, with the newest states that the client had seen before it and after it.
    struct Wait: Sendable {
        let path: String
        let from: Zxid
        var until: Zxid?
    }

    /// A call that counts a latch down, with the remaining count and the newest states seen before and after the call.
    struct Count: Sendable {
        let path: String
        let name: String
        let from: Zxid
        var left: Int?
        var until: Zxid?
    }

    let process: Int
    let scenario: Scenario
    var runs: [JobRun] = []
    var steps: [ChangeStep] = []
    var onceCalls: [OnceCall] = []
    var acknowledged: [AcknowledgedState] = []
    /// For each call that opens a shared gate, the ``World/moment()`` by which it has taken effect.
    var gateOpenings: [UInt64] = []
    var ids: [DrawnID] = []
    var scopes: [EndedScope] = []
    var rankedTakes: [RankedTake] = []
    var candidateUses: [CandidateUse] = []
    var suspicions: [Suspicion] = []
    var connected = ConnectedTime()
    var work: [BoardWork] = []
    var views: [BoardView] = []
    /// The last session that the client has begun to close, or has seen end.
    var releasedSession = SessionID.none
    /// Counters for events of which no judge needs the details.
    private(set) var tallies: [String: Int] = [:]
    var waits: [Wait] = []
    var counts: [Count] = []
    var puts: [Put] = []
    var takes: [Take] = []
    var passages: [Passage] = []
    var additions: [Addition] = []
    var pictures: [GroupView] = []
    var publications: [Publication] = []
    var sightings: [Sighting] = []
    var cacheEvents: [CacheEvent] = []
    var switches: [Switch] = []
    var snapshots: [Snapshot] = []
    var orders: [Order] = []
    /// The instances that the client believes to be registered, as a map from path to session.
    var registrations: [String: SessionID] = [:]
    var commands: [GivenCommand] = []
    /// How often the client has asked a schedule for a run.
    var runRequests = 0
    /// The zxid of the client's final sync, which it makes after its workload has ended.
    var finalSyncZxid: Zxid?
    var holds: [Hold] = []
    var earlyReleases: [SentRelease] = []
    var uses: [Use] = []
    var attempts = 0
    var handOvers = 0
    var failedRepairs = 0
    /// Sessions that the program has closed without hearing of an unfinished repair.
    var cleanlyClosedSessions: Set<SessionID> = []
    /// Attempts that were cancelled or ran out of time.
    var withdrawn = 0
    /// The present session; `.none` if there is none.
    package internal(set) var session = SessionID.none
    /// How often an `EnsembleClient` has replaced a lost session.
    var replacedSessions = 0
    /// Identifies the current follower of recipes: the session, or one value for all sessions of an `EnsembleClient`.
    var follower = SessionID.none

    init(process: Int, scenario: Scenario) {
        self.process = process
        self.scenario = scenario
    }

    mutating func count(_ name: String) { tallies[name, default: 0] += 1 }
}

/// Describes what a hold covers.
struct Holding: Sendable {
    /// The path of the recipe.
    var path: String
    /// The nodes that represent the hold.
    var nodes: [String]
    /// The fencing token.
    var token: Zxid
    var isShared: Bool
    /// The resources that are held. No two holds may include the same resource, unless both are shared.
    var resources: [String]
    /// Whether the hold ends when the client's hold window closes, whatever becomes of the session.
    var endsWithWindow = true
    /// Whether the holder may keep the hold for as long as its session lasts.
    var isKept = false
    /// Whether this is one mode of a holder that changes its mode, and perhaps its node with it. Modes are checked only
    /// in true time.
    var isMode = false

    /// The first node that stands for the hold.
    var node: String { nodes[0] }

    /// Whether the two holds must never overlap.
    func excludes(_ other: Self) -> Bool {
        if isMode, token == other.token { return false }
        return path == other.path && !(isShared && other.isShared)
            && resources.contains { other.resources.contains($0) }
    }
}
