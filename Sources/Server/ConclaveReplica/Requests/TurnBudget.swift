import ConclaveCore

/// Limits the client work in one turn of the server's event loop, and queues the connections that must wait for the
/// next turn.
///
/// The state machine has no clock, so work is estimated in nanoseconds of a release build. One connection may use up to
/// a fifth of the budget. Even when the budget is spent, each connection may use a hundredth, so that one client's ping
/// never waits for another's large listing. Connections with more work are served round-robin.
package struct TurnBudget: Sendable {
    /// The work that one connection has used in a turn.
    struct Share: Sendable {
        fileprivate var turn = 0
        fileprivate var spent = 0
    }

    /// The default budget of 10 ms, which is an eightieth of the default leader timeout.
    package static let defaultNanoseconds = 10_000_000

    // The estimated cost of each unit of work, in nanoseconds.
    static let request = 500
    static let transaction = 1_000
    static let event = 150
    static let child = 40
    static let ephemeral = 400
    static let copiedByte = 2
    /// The cost per byte of a request that contains a list: multi, multiRead or setWatches.
    static let parsedByte = 25

    /// The estimated work of all turns so far.
    package private(set) var total = 0
    private let limit: Int
    private var turn = 0
    private var totalAtTurn = 0
    /// Whether work is being charged to a connection. That connection has used `total - runBase` in this turn.
    private(set) var isCharging = false
    private var runBase = 0
    /// The cost of the reads that have queued behind writes since the last commit or sync. They will all be answered at
    /// once.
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

    /// Starts charging work to the connection that owns `share`.
    mutating func beginRun(_ share: Share) {
        runBase = total &- (share.turn == turn ? share.spent : 0)
        isCharging = true
    }

    mutating func endRun(_ share: inout Share) {
        share = Share(turn: turn, spent: total &- runBase)
        isCharging = false
    }

    /// Whether the connection being charged may proceed with a request of any cost.
    var hasRoom: Bool { !isSpent && total &- runBase < limit / 5 }

    /// Whether a request is cheap enough to proceed even though ``hasRoom`` is false.
    func letsPass(_ cost: Int) -> Bool { (total &- runBase) + cost <= limit / 100 }

    /// Counts a read that will queue behind a write. Returns `false` if a whole turn's worth of reads is queued
    /// already.
    mutating func queues(_ cost: Int) -> Bool {
        guard queued < limit else { return false }
        queued += cost
        return true
    }

    mutating func answeredQueued() { queued = 0 }

    mutating func postpone(_ connection: ConnectionID) { waiting.append(connection) }

    mutating func beginTurn() { (turn, totalAtTurn) = (turn &+ 1, total) }

    /// Removes and returns the connection that has waited longest; `nil` if the budget is spent.
    mutating func nextWaiting() -> ConnectionID? { isSpent ? nil : waiting.popFirst() }
}
