import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveWire

/// Stands before a connection that another server has dialled, until that has logged in and said who it is.
///
/// ```
/// election port:  handshake with its id ─ SASL ─ votes…
/// other ports:    SASL ─ FOLLOWERINFO or OBSERVERINFO with its id…
/// ```
///
/// The machines behind it see neither the connection nor a byte before, and never the packets of SASL.
package struct PeerGate: Sendable {
    package enum Verdict: Equatable, Sendable {
        case undecided
        /// Who it claims to be, and what the machine gets.
        case passed(ServerID, [UInt8])
        case refused(String)
    }

    /// What is asked of the other server.
    package struct Demand: Sendable {
        let conversation: DigestMD5
        let logins: [Login]
        /// Without this, who does not log in passes too.
        let isRequired: Bool

        package init(_ conversation: DigestMD5, logins: [Login], isRequired: Bool) {
            self.conversation = conversation
            self.logins = logins
            self.isRequired = isRequired
        }
    }

    private let port: PeerPort
    /// `nil` without SASL, and when it is over.
    private var demand: Demand?
    private var hasChallenged = false
    private var unread: [UInt8] = []
    private var greeting: (server: ServerID, bytes: [UInt8])?
    /// Why a server that passes has not logged in.
    package private(set) var flaw: String?
    /// As whom it has.
    package private(set) var user: String?

    package init(_ port: PeerPort, demanding demand: Demand?) {
        self.port = port
        self.demand = demand
    }

    /// - Parameter reply: gets what is to be sent, whatever the verdict.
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

    /// Nothing more comes. A server with a lower id only greets, so that it is dialled back.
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
            reply += LoginPacket(.goingOn, demand.conversation.challenge).bytes
            return true
        }
        self.demand = nil
        do {
            let (user, confirmation) = try demand.conversation.verify(packet.token, among: demand.logins)
            self.user = user
            reply += LoginPacket(.done, confirmation).bytes
        } catch {
            flaw = "SASL: \(error)"
            reply += LoginPacket(demand.isRequired ? .failed : .done).bytes
        }
        return true
    }

    /// The id in the first packet: `int kind | long zxid | int length | long id`.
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
