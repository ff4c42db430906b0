import ConclaveCore

/// How much work for clients one turn of the server's loop may hold, and who waits for the next.
///
/// A machine has no clock, so work is estimated, in nanoseconds of a release build. While a turn has room, a connection gets up to a
/// fifth of it. After that it still gets a hundredth for light requests, so that nobody's ping waits for somebody else's listing.
/// Connections with more to do take turns.
package struct TurnBudget: Sendable {
    /// What one connection has had in a turn.
    struct Share: Sendable {
        fileprivate var turn = 0
        fileprivate var spent = 0
    }

    /// An eightieth of the default time in which a leader that hangs is replaced.
    package static let defaultNanoseconds = 10_000_000

    // What things cost.
    static let request = 500
    static let transaction = 1_000
    static let event = 150
    static let child = 40
    static let ephemeral = 400
    static let copiedByte = 2
    /// Of a request that is a list: multi, multiRead, setWatches.
    static let parsedByte = 25

    /// Everything so far.
    package private(set) var total = 0
    private let limit: Int
    private var turn = 0
    private var totalAtTurn = 0
    /// The requests of a connection are being taken, which has spent everything above the base in this turn.
    private(set) var isCharging = false
    private var runBase = 0
    /// Of reads that have queued behind writes since the last commit or sync: they will all be answered at once.
    private var queued = 0
    private var waiting = RingBuffer<ConnectionID>()

    /// - Parameter nanoseconds: `nil` for no limit.
    init(nanoseconds: Int?) { limit = nanoseconds ?? .max }

    var isLimited: Bool { limit != .max }
    var isSpent: Bool { hasSpentTurn(since: totalAtTurn) }
    /// Whether the next turn is wanted at once.
    var needsTurn: Bool { isSpent || !waiting.isEmpty }
    var waitingCount: Int { waiting.count }

    func hasSpentTurn(since earlier: Int) -> Bool { total &- earlier >= limit }

    mutating func spend(_ cost: Int) { total &+= cost }

    /// What is spent from now on is that of one connection.
    mutating func beginRun(_ share: Share) {
        runBase = total &- (share.turn == turn ? share.spent : 0)
        isCharging = true
    }

    mutating func endRun(_ share: inout Share) {
        share = Share(turn: turn, spent: total &- runBase)
        isCharging = false
    }

    /// Whether that connection may go on, whatever it asks for.
    var hasRoom: Bool { !isSpent && total &- runBase < limit / 5 }

    /// Whether it may go on with a request of that cost although it has no room.
    func letsPass(_ cost: Int) -> Bool { (total &- runBase) + cost <= limit / 100 }

    /// Counts a read that is to wait behind a write, unless a turn's worth of them waits already.
    mutating func queues(_ cost: Int) -> Bool {
        guard queued < limit else { return false }
        queued += cost
        return true
    }

    mutating func answeredQueued() { queued = 0 }

    mutating func postpone(_ connection: ConnectionID) { waiting.append(connection) }

    mutating func beginTurn() { (turn, totalAtTurn) = (turn &+ 1, total) }

    /// Who has waited longest; `nil` when the turn is full.
    mutating func nextWaiting() -> ConnectionID? { isSpent ? nil : waiting.popFirst() }
}
