import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTransport

/// Polls the other servers for their client connections while a user has the console's sessions view open.
///
/// The requests carry no credentials, so each server returns what its own access rules allow this machine to see. They
/// go to a server's admin port if its reply to `srvr` advertises one, and use `cons` otherwise.
final class PeerSessions {
    enum State: String {
        /// The server has not replied yet.
        case asking
        case complete
        /// The listing came from `cons`, which reports neither watch counts nor idle times.
        case brief
        case refused, unreachable, notServing, noAddress, tooMany
    }

    struct Listing {
        let server: ServerID
        var state: State
        var contacts: [SessionID: SessionConnection] = [:]
    }

    /// The route at which a server lists its own connections.
    static let route = "connections"

    private static let roundMilliseconds: Int64 = 1_500
    /// The age after which a cached reply is discarded.
    private static let keptMilliseconds: Int64 = 15_000
    private static let linesPerTurn = 100

    private let context: AdminContext
    private var answers: [ServerID: (time: Instant, listing: Listing)] = [:]
    private var awaited: Set<ServerID> = []

    init(_ context: AdminContext) { self.context = context }

    /// Returns the latest listing from each other server, and requests new ones where they are due.
    ///
    /// - Parameter includesLoopback: Whether to include servers reached over loopback. Such servers may disclose
    ///   details to this server that they hide from remote callers.
    func listings(includesLoopback: Bool) -> [Listing] {
        guard let report = context.server.ensemble else { return [] }
        let (now, members) = (context.loop.now, report.configuration.members)
        answers = answers.filter { now.milliseconds(since: $0.value.time) < Self.keptMilliseconds }
        return members.filter { $0.id != report.myID }.map { member in
            let id = member.id
            guard let own = context.configuration.port,
                let (host, port) = PeerPoller.address(of: member, among: members, ownPort: own)
            else { return Listing(server: id, state: .noAddress) }
            guard includesLoopback || !HostText.isLoopback(host) else { return Listing(server: id, state: .refused) }
            let age = answers[id].map { now.milliseconds(since: $0.time) } ?? .max
            if age >= Self.roundMilliseconds, awaited.insert(id).inserted { ask(id, host, port) }
            return answers[id]?.listing ?? Listing(server: id, state: .asking)
        }
    }

    private func ask(_ id: ServerID, _ host: String, _ port: UInt16) {
        send("srvr", host, port) { [self] answer in
            let status = ServerStatus(answer)
            guard let connections = status.connections else {
                return keep(Listing(server: id, state: status.mode == .looking ? .notServing : .unreachable))
            }
            // Skip a server with many connections, because it blocks its clients while it builds the reply to `cons`.
            guard connections <= HTTPLimits.sessions.value else { return keep(Listing(server: id, state: .tooMany)) }
            guard let admin = status.admin, admin.servesConsole(at: host), !admin.demandsTLS else {
                return askWord(id, host, port)
            }
            let request = "GET \(ConsolePage.path)/\(Self.route) HTTP/1.0\r\nX-Conclave: console\r\n\r\n"
            send(request, host, admin.port) { [self] answer in
                guard case .text(let text) = answer, text.hasPrefix("HTTP/1.1 200 "), text.hasSuffix("end\n") else {
                    return askWord(id, host, port)
                }
                read(text, into: Listing(server: id, state: .complete))
            }
        }
    }

    private func askWord(_ id: ServerID, _ host: String, _ port: UInt16) {
        send("cons", host, port) { [self] answer in
            guard case .text(let text) = answer else { return keep(Listing(server: id, state: .unreachable)) }
            let isList = text == "\n" || text.hasSuffix("\n\n")
            read(text, into: Listing(server: id, state: isList ? .brief : .refused))
        }
    }

    private func send(_ text: String, _ host: String, _ port: UInt16, then done: @escaping (WordProbe.Answer) -> Void) {
        WordProbe.ask(text, host: host, port: port, on: context.loop, timeoutMilliseconds: Self.roundMilliseconds, done)
    }

    private func read(_ text: String, into empty: Listing) {
        var (rest, listing) = (Array(text.utf8)[...], empty)
        context.repeating(everyMilliseconds: 1) { [self] in
            for _ in 0..<Self.linesPerTurn {
                let line = rest.prefix { $0 != UInt8(ascii: "\n") }
                rest = rest.dropFirst(line.count + 1)
                if let contact = SessionConnection(line: line) { listing.contacts[contact.session] = contact }
            }
            if rest.isEmpty { keep(listing) }
            return rest.isEmpty
        }
    }

    private func keep(_ listing: Listing) {
        answers[listing.server] = (context.loop.now, listing)
        awaited.remove(listing.server)
    }
}
