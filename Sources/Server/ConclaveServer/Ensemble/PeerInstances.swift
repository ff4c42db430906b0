import ConclaveCore
import ConclaveIdentity
import ConclaveSystem

/// Tracks which process answers at each member's listed address, so that only that process can act as the member.
///
/// A scheduler may give a member's name to a new process while the old one still runs and can still dial out. If both
/// voted, two quorums could share no server, and acknowledged writes would be lost. Each start of an embedded server
/// therefore draws a random *instance id*, and begins all its SASL nonces with it. When a connection shows an unknown
/// instance id, the server dials the listed address, and compares that id with the one in the challenge from there.
struct PeerInstances {
    /// An incoming connection that has logged in, and waits for that comparison.
    struct Claim {
        let link: PeerLink
        let instance: String?
    }

    private static let idDigits = 16

    private let own = SystemRandom.bytes(idDigits / 2).hexDigits
    private var listed: [ServerID: String] = [:]
    private var claims: [ServerID: [Claim]] = [:]

    func newNonce() -> String { own + SystemRandom.bytes(24).hexDigits }

    /// Returns the instance id of the server that has sent a SASL challenge or response.
    static func sender(of token: [UInt8]) -> String? {
        DigestMD5.sendersNonce(in: token).map { String($0.prefix(idDigits)) }
    }

    func isListed(_ instance: String?, as server: ServerID) -> Bool { instance != nil && listed[server] == instance }

    /// Records the instance that has answered at a member's address, and returns whether it replaces another.
    mutating func found(_ instance: String, as server: ServerID) -> Bool {
        (listed.updateValue(instance, forKey: server) ?? instance) != instance
    }

    /// Adds a claim, and returns whether it is the first, for which the caller must dial the member's address.
    mutating func add(_ claim: Claim, toBe server: ServerID) -> Bool {
        claims[server, default: []].append(claim)
        return claims[server]?.count == 1
    }

    mutating func takeClaims(toBe server: ServerID) -> [Claim] { claims.removeValue(forKey: server) ?? [] }
}
