import ConclaveClient
import ConclaveCore
import Recipes

/// What a client did and believed, for the judges: holds, wake-ups, uses of what a hold protects.
///
/// Times are true times in nanoseconds, which no process knows.
package struct RecipeJournal: Sendable {
    /// A stretch of time in which somebody may act as holder.
    struct Belief: Sendable {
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
        /// The state in which the client saw that it holds.
        let seenAt: Zxid
        let grantedAt: Int64
        let moment: UInt64
        var beliefs: [Belief] = []
        /// Each time somebody was told the end.
        var endings: [(ending: Ending, moment: UInt64)] = []
    }

    /// Something done outside of the ensemble by whoever believed to hold: when it took effect there.
    struct Use: Sendable {
        let path: String
        let token: Zxid
        let arrival: Int64
    }

    /// An addition to a counter and what the client was told about it, if anything.
    struct Addition: Sendable {
        let path: String
        let amount: Int64
        /// The amounts of those that the client had under way when this one began: it may share a write with them.
        let beside: [Int64]
        var isOver = false
        /// What the counter showed before and behind it.
        var change: SharedCounter.Change?
    }

    /// What somebody who follows a group was told.
    struct Picture: Sendable {
        let path: String
        let session: SessionID
        let members: [GroupMember]
        /// The newest state that the client had seen.
        let seenAt: Zxid
    }

    /// A value that was to be published, and its revision if it is known to be.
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
        let revision: ConfigurationRevision<[UInt8]>
    }

    /// What a copy of a tree was told.
    struct CacheEvent: Sendable {
        let path: String
        let session: SessionID
        let change: CacheChange
        /// The newest state that the client had seen.
        let seenAt: Zxid
    }

    /// What a set of values was to become, and what it was made of.
    struct Switch: Sendable {
        let path: String
        let before: [String: [UInt8]]
        let after: [String: [UInt8]]
        /// The transaction, if it is known to have been done.
        var published: Zxid?
    }

    /// A set of values as it was read.
    struct Snapshot: Sendable {
        let path: String
        let snapshot: ConfigurationSnapshot
    }

    /// A command that was to be published, and its number if it is known to be.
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

    /// An item that was to be put into a queue.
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

    /// Somebody at a barrier: the newest states that were seen after being let in, and out.
    struct Passage: Sendable {
        let path: String
        /// The name of its node, where it is known; else what the node says.
        var node = ""
        let identity: String
        var enteredAt: Zxid?
        var leftAt: Zxid?
        var round: Int32?
        /// It was told that the barrier is broken.
        var isBroken = false
    }

    /// Somebody who waited at a gate or a latch: the newest states that were seen before, and after being let through.
    struct Wait: Sendable {
        let path: String
        let from: Zxid
        var until: Zxid?
    }

    /// A call that counts a latch down: what was left, and the newest states before it and behind it.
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
    /// ``World/moment()`` by which each call that opens a shared gate has had its effect.
    var gateOpenings: [UInt64] = []
    var ids: [DrawnID] = []
    var scopes: [EndedScope] = []
    var rankedTakes: [RankedTake] = []
    var suspicions: [Suspicion] = []
    var connected = ConnectedTime()
    var work: [BoardWork] = []
    var views: [BoardView] = []
    /// The last session that the client has begun to close, or has seen end.
    var releasedSession = SessionID.none
    /// How often something has happened that no judge needs to know more of.
    private(set) var tallies: [String: Int] = [:]
    var waits: [Wait] = []
    var counts: [Count] = []
    var puts: [Put] = []
    var takes: [Take] = []
    var passages: [Passage] = []
    var additions: [Addition] = []
    var pictures: [Picture] = []
    var publications: [Publication] = []
    var sightings: [Sighting] = []
    var cacheEvents: [CacheEvent] = []
    var switches: [Switch] = []
    var snapshots: [Snapshot] = []
    var orders: [Order] = []
    /// The instances that the client takes for registered, each by its path and session.
    var registrations: [String: SessionID] = [:]
    var commands: [GivenCommand] = []
    /// How often it has asked a schedule for a run.
    var runRequests = 0
    /// The newest state that the client has asked for after it had come to an end.
    var lastLook: Zxid?
    var holds: [Hold] = []
    var uses: [Use] = []
    var attempts = 0
    var handOvers = 0
    var failedRepairs = 0
    /// Sessions that the program has closed without hearing of an unfinished repair.
    var cleanlyClosedSessions: Set<SessionID> = []
    /// Attempts that were cancelled or ran out of time.
    var withdrawn = 0
    /// The present session; `.none` if there is none.
    var session = SessionID.none
    /// How often an `EnsembleClient` has made a session in the place of a lost one.
    var replacedSessions = 0
    /// Stands for those who follow something now: the session, or all sessions of one `EnsembleClient`.
    var follower = SessionID.none

    init(process: Int, scenario: Scenario) {
        self.process = process
        self.scenario = scenario
    }

    mutating func count(_ name: String) { tallies[name, default: 0] += 1 }
}

/// Something that is held.
struct Holding: Sendable {
    /// Of the recipe.
    var path: String
    /// Those that stand for the hold.
    var nodes: [String]
    /// The fencing token.
    var token: Zxid
    var isShared: Bool
    /// What is held: no two may hold the same of these, unless both are shared.
    var resources: [String]
    /// It ends when the client's window closes, whatever becomes of the session.
    var endsWithWindow = true
    /// Whoever has it may keep it for as long as the session.
    var isKept = false
    /// One mode of a holder that changes its mode, and with it perhaps its node. Judged only in true time.
    var isMode = false

    /// The first node that stands for the hold.
    var node: String { nodes[0] }

    /// Whether the two must never be at the same time.
    func excludes(_ other: Self) -> Bool {
        if isMode, token == other.token { return false }
        return path == other.path && !(isShared && other.isShared)
            && resources.contains { other.resources.contains($0) }
    }
}
