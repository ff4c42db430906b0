/// Protects a resource by rejecting fencing tokens that are lower than the highest token it has seen (S4 in
/// `docs/reference/Safety.md`).
///
/// Ask the guard before every read as well as before every write. If only writes are checked, a stale holder can write
/// between the new holder's read and its write, and that accepted update is then overwritten. This holds for the tokens
/// of locks, terms, ``Once``, shares and deliveries alike.
///
/// ```swift
/// actor Account {
///     private var fence = FenceGuard()
///     private var balance = 0
///
///     func read(token: FencingToken) throws(FenceGuard.StaleToken) -> Int {
///         try fence.admit(token)  // From now on, older holders cannot write.
///         return balance
///     }
///
///     func write(_ newBalance: Int, token: FencingToken) throws(FenceGuard.StaleToken) {
///         try fence.admit(token)
///         balance = newBalance
///     }
/// }
/// ```
///
/// Keep one guard for each protected thing. It is not thread-safe, so use it in the same transaction or actor as the
/// data. Store ``highest`` with the data whenever it changes, because a guard that loses this value in a restart would
/// admit stale tokens.
public struct FenceGuard: Hashable, Sendable, Codable {
    /// The highest token admitted so far; `nil` before the first.
    public private(set) var highest: FencingToken?

    /// Creates a guard. Pass the stored value of ``highest`` to restore a guard after a restart.
    public init(highest: FencingToken? = nil) { self.highest = highest }

    /// Accepts and records a token unless it is lower than the highest token so far. A lower token makes the call
    /// throw, and leaves the guard unchanged.
    ///
    /// The same token is accepted any number of times, so that a holder can write more than once.
    public mutating func admit(_ token: FencingToken) throws(FenceGuard.StaleToken) {
        if let highest, token < highest { throw FenceGuard.StaleToken(token: token, highest: highest) }
        highest = token
    }
}

extension FenceGuard {
    /// A read or write that came with the token of a holder that has been overtaken by a newer one.
    public struct StaleToken: Error, Hashable, Sendable, CustomStringConvertible {
        /// The token that was rejected.
        public let token: FencingToken
        /// The highest token seen before.
        public let highest: FencingToken

        /// A readable message that names both tokens.
        public var description: String { "fencing token \(token) is older than \(highest)" }
    }
}
