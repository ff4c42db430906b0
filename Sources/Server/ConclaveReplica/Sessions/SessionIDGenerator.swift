import ConclaveCore

/// Draws session ids at random, so that one session's id and password reveal nothing about another's.
///
/// ```
/// 63..56 server id | 55..0 SHA-256 of the server's secret, its start time and a counter
/// ```
///
/// A real server takes a new secret from the system's cryptographic generator at each start. A simulated server has no
/// secret, so its ids are reproducible, and only the start time keeps them from repeating after a restart. The top byte
/// separates the ids of different servers, including Apache's, and tells a leader where a local session lives.
struct SessionIDGenerator: Sendable {
    private let serverID: UInt8
    private let seed: [UInt8]
    private var serial: UInt64 = 0

    init(serverID: UInt8, secret: [UInt8], startMilliseconds: Int64) {
        self.serverID = serverID
        // The words keep these hashes apart from the SASL nonces, which derive from the same secret and are public.
        seed = secret + "session of server \(serverID) since \(startMilliseconds): ".utf8
    }

    /// Returns an id that is not taken, and that no node's `ephemeralOwner` could confuse with another kind of node.
    mutating func make(isTaken: (SessionID) -> Bool) -> SessionID {
        while true {
            serial += 1
            let random = SHA2.hash256(seed + String(serial).utf8).prefix(7)
            let value = random.reduce(Int64(serverID)) { $0 << 8 | Int64($1) }
            if case .ephemeral(let session) = NodeOwner(stored: value, extendedTypes: true), !isTaken(session) {
                return session
            }
        }
    }
}
