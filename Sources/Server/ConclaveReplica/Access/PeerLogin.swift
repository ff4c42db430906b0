import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity

/// Logs in on a connection that this server has dialled, and holds back what the machine sends meanwhile. See
/// ``PeerGate``.
package struct PeerLogin: Sendable {
    package enum Progress: Equatable, Sendable {
        case inProgress
        /// The login has succeeded. The bytes arrived after the last SASL packet, and go to the machine.
        case done([UInt8])
        case failed(String)
    }

    private let port: PeerPort
    private let conversation: DigestMD5
    private let login: Login
    package private(set) var hasBegun = false
    /// The SASL challenge that the peer has sent.
    package private(set) var challenge: [UInt8] = []
    private var held: [UInt8] = []
    private var unread: [UInt8] = []
    /// The final token that is expected from a peer that knows the password; `nil` before the peer's challenge.
    private var confirmation: [UInt8]?

    package init(_ port: PeerPort, _ conversation: DigestMD5, as login: Login) {
        self.port = port
        self.conversation = conversation
        self.login = login
    }

    /// Buffers the machine's output and starts the login. On every port the dialling server sends first.
    ///
    /// - Returns: the bytes to send now.
    package mutating func send(_ bytes: [UInt8]) -> [UInt8] {
        held += bytes
        // Ignoring a decoding error is safe, because this server wrote the handshake. It may still be incomplete,
        // though.
        guard !hasBegun, let count = port == .election ? (try? ElectionHandshake.decode(held))?.count : 0 else {
            return []
        }
        hasBegun = true
        defer { held.removeFirst(count) }
        return held[..<count] + LoginPacket(.inProgress).bytes
    }

    package mutating func received(_ bytes: [UInt8], reply: inout [UInt8]) -> Progress {
        unread += bytes
        do {
            while let packet = try LoginPacket.take(from: &unread) {
                switch (packet.status, confirmation) {
                case (.inProgress, nil):
                    let answer = try conversation.respond(to: packet.token, as: login)
                    (challenge, confirmation) = (packet.token, answer.confirmation)
                    reply += LoginPacket(.inProgress, answer.response).bytes
                case (.done, packet.token):
                    reply += held
                    return .done(unread)
                case (.failed, _): return .failed("it refuses our name or our password")
                case (.inProgress, _), (.done, _): return .failed("it does not prove that it knows our password")
                }
            }
            return .inProgress
        } catch {
            return .failed("it does not answer by DIGEST-MD5 (quorum.auth.enableSasl): \(error)")
        }
    }
}
