import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveStorage

/// Holds back an incoming connection from another server until that server has logged in and sent its id.
///
/// ```
/// election port:  handshake with its id ─ SASL ─ votes…
/// other ports:    SASL ─ FOLLOWERINFO or OBSERVERINFO with its id…
/// ```
///
/// The consensus machines learn of the connection only when it has passed, and never see the SASL packets.
package struct PeerGate: Sendable {
    package enum Verdict: Equatable, Sendable {
        case undecided
        /// The peer has passed, with the id that it claims and the buffered bytes to hand to the machine.
        case passed(ServerID, [UInt8])
        case refused(String)
    }

    /// The SASL login that is expected of the peer.
    package struct Demand: Sendable {
        let conversation: DigestMD5
        let logins: [Login]
        /// If this is `false`, a peer passes even without a successful login.
        let isRequired: Bool

        package init(_ conversation: DigestMD5, logins: [Login], isRequired: Bool) {
            self.conversation = conversation
            self.logins = logins
            self.isRequired = isRequired
        }
    }

    private let port: PeerPort
    /// The pending login; `nil` if SASL is disabled or the exchange has finished.
    private var demand: Demand?
    private var hasChallenged = false
    private var unread: [UInt8] = []
    private var greeting: (server: ServerID, bytes: [UInt8])?
    /// Why the peer's login failed or was missing. The peer can still pass if a login is optional.
    package private(set) var flaw: String?
    /// The user as which the peer has logged in.
    package private(set) var user: String?
    /// The SASL response with which the peer has logged in.
    package private(set) var response: [UInt8] = []

    package init(_ port: PeerPort, demanding demand: Demand?) {
        self.port = port
        self.demand = demand
    }

    /// - Parameter reply: receives the bytes to send to the peer, which must be sent regardless of the verdict.
    package mutating func received(_ bytes: [UInt8], reply: inout [UInt8]) -> Verdict {
        unread += bytes
        do throws(DecodingError) {
            if port == .election, greeting == nil {
                guard let (handshake, count) = try ElectionHandshake.decode(unread) else { return .undecided }
                greeting = (handshake.server, Array(unread[..<count]))
                unread.removeFirst(count)
            }
            while let demand {
                guard try step(demand, &reply) else { return .undecided }
                if let flaw, demand.isRequired { return .refused(flaw) }
            }
            if let greeting { return .passed(greeting.server, greeting.bytes + unread) }
            return try learner().map { .passed($0, unread) } ?? .undecided
        } catch {
            return .refused("it sent no valid server handshake: \(error)")
        }
    }

    /// Returns the verdict after the peer has closed the connection. A server with a lower id sends only its handshake,
    /// in order to be dialled back.
    package func ended() -> Verdict {
        guard let greeting, let demand, !hasChallenged, unread.isEmpty else { return .undecided }
        return demand.isRequired ? .refused(Self.noLogin) : .passed(greeting.server, greeting.bytes)
    }

    private static let noLogin = "it does not log in by SASL (quorum.auth.learnerRequireSasl)"

    /// - Returns: false if more bytes are needed.
    private mutating func step(_ demand: Demand, _ reply: inout [UInt8]) throws(DecodingError) -> Bool {
        guard unread.count >= LoginPacket.magic.count else { return false }
        guard hasChallenged || unread.starts(with: LoginPacket.magic) else {
            (self.demand, flaw) = (nil, Self.noLogin)
            return true
        }
        guard let packet = try LoginPacket.take(from: &unread) else { return false }
        guard hasChallenged else {
            hasChallenged = true
            reply += LoginPacket(.inProgress, demand.conversation.challenge).bytes
            return true
        }
        self.demand = nil
        do {
            let (user, confirmation) = try demand.conversation.verify(packet.token, among: demand.logins)
            (self.user, response) = (user, packet.token)
            reply += LoginPacket(.done, confirmation).bytes
        } catch {
            flaw = "SASL: \(error)"
            reply += LoginPacket(demand.isRequired ? .failed : .done).bytes
        }
        return true
    }

    /// Reads the learner's id from its first packet: `int kind | long zxid | int length | long id`.
    private func learner() throws(DecodingError) -> ServerID? {
        guard unread.count >= 16 else { return nil }
        var reader = ByteReader(unread)
        let kind = QuorumPacket.Kind(rawValue: try reader.readInt32())
        try reader.skip(8)
        guard kind == .followerInfo || kind == .observerInfo, try reader.readInt32() >= 8 else {
            throw .invalid("a first packet without an id")
        }
        return reader.remaining < 8 ? nil : ServerID(rawValue: try reader.readInt64())
    }
}
