import ConclaveCore

/// How a call may end.
struct Ending: Sendable, CustomStringConvertible {
    let maySucceed: Bool
    let errors: [ZooKeeperError.Code]
    /// Without a server, and before any timeout has passed.
    var isAtOnce = false

    static let succeeds = Ending(maySucceed: true, errors: [])
    static let returnsAtOnce = Ending(maySucceed: true, errors: [], isAtOnce: true)

    static func fails(_ errors: ZooKeeperError.Code...) -> Ending { Ending(maySucceed: false, errors: errors) }
    static func succeeds(or errors: ZooKeeperError.Code...) -> Ending { Ending(maySucceed: true, errors: errors) }

    func allows(_ result: Result<Void, any Error>) -> Bool {
        guard case .failure(let error) = result else { return maySucceed }
        return (error as? ZooKeeperError).map { errors.contains($0.code) } ?? false
    }

    var description: String { ((maySucceed ? ["success"] : []) + errors.map { "\($0)" }).joined(separator: " or ") }
}

/// What the manual promises for a kind of call when servers or sessions go away; see "Connecting".
struct Conduct: Sendable {
    /// What becomes of a scope whose session is lost while its body runs.
    enum Body: Sendable {
        /// The body is cancelled, and the call throws `holdLost` even if the body returns.
        case losesHold
        /// The body is cancelled, and runs again with the next session.
        case runsAgain
        /// The body goes on, and then the call ends like this.
        case goesOn(Ending)
    }

    /// No server answers for longer than `connectTimeout` and the session timeout.
    var outage = Ending.succeeds
    /// A request has been sent when the session is lost.
    var inFlight = Ending.succeeds
    /// Whether that request is the call's first write, and not its first of any kind.
    var writes = false
    /// The call waits for somebody else when the session is lost.
    var waiting = Ending.succeeds
    /// The call is made on a handle whose session has been lost.
    var afterLoss = Ending.succeeds
    /// With a timeout of zero, while somebody else is in the way.
    var busy = Ending.fails(.deadlineExceeded)
    /// Whether a timeout of zero is a bad argument.
    var refusesZero = false
    /// Whether other clients may act on the call while it waits, so that a timeout has an unknown outcome.
    var mayBeCounted = false

    /// Waits, runs or follows, and goes on with the next session.
    static let wait = Conduct()
    /// Waits for a name that another session has.
    static let join = Conduct(busy: .fails(.nodeExists))
    /// Does not wait, not even for a connection.
    static let attempt = Conduct(
        outage: Ending(maySucceed: false, errors: [.connectionLoss], isAtOnce: true),
        inFlight: .fails(.connectionLoss, .sessionExpired))
    /// Reads, and has no timeout. It is repeated if its connection is lost.
    static let read = Conduct(outage: .succeeds(or: .unreachable))
    /// Writes, and has no timeout. It may succeed over a lost session only if it takes effect once.
    static let write = Conduct(
        outage: .succeeds(or: .unreachable, .sessionExpired), inFlight: .succeeds(or: .sessionExpired, .connectionLoss),
        writes: true)
    /// Writes, and waits for as long as it was asked to.
    static let timedWrite = Conduct(
        inFlight: .succeeds(or: .sessionExpired, .connectionLoss), writes: true, waiting: .succeeds(or: .sessionExpired)
    )
    /// Comes to a count barrier or a double barrier.
    static let arrival = Conduct(
        inFlight: .succeeds(or: .sessionExpired), writes: true, waiting: .fails(.sessionExpired), mayBeCounted: true)
    /// Leaves a double barrier, and says so if the member had dropped out before.
    static let departure = Conduct(afterLoss: .fails(.sessionExpired, .holdLost))
    /// Writes under a hold.
    static let guardedWrite = Conduct(
        outage: .fails(.holdLost, .sessionExpired, .connectionLoss),
        inFlight: .fails(.holdLost, .sessionExpired, .connectionLoss), afterLoss: .fails(.holdLost))
    /// Waits under a hold.
    static let guardedWait = Conduct(
        outage: .fails(.holdLost), inFlight: .fails(.holdLost), waiting: .fails(.holdLost), afterLoss: .fails(.holdLost)
    )
    /// Ends a delivery, in the background if need be.
    static let settlement = Conduct(
        outage: .succeeds(or: .holdLost), inFlight: .succeeds(or: .holdLost), afterLoss: .fails(.holdLost))
    /// Needs no server, or leaves the rest to the background.
    static let immediate = Conduct(outage: .returnsAtOnce)
}
