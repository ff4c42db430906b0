import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTransport

/// Polls the other servers with `srvr` while a user has the console open. A follower has no other way to learn their
/// state.
final class PeerPoller {
    private static let roundMilliseconds: Int64 = 1_000
    /// The age after which the results of a polling round are no longer shown.
    private static let keptMilliseconds: Int64 = 6_000

    private let loop: EventLoop
    private var last: (asked: Instant, statuses: [ServerID: ServerStatus])?
    private var awaited = 0

    init(loop: EventLoop) { self.loop = loop }

    /// Returns the status of all servers, including this one, from the last polling round. Starts the next round if it
    /// is due.
    func statuses(of report: ReplicaReport, own: ServerStatus, clientPort: Int?) -> [ServerID: ServerStatus] {
        let age = last.map { loop.now.milliseconds(since: $0.asked) } ?? .max
        if awaited == 0, age >= Self.roundMilliseconds, let clientPort { ask(report, own, clientPort) }
        guard let last, age < Self.keptMilliseconds else { return [report.myID: own] }
        return last.statuses
    }

    private func ask(_ report: ReplicaReport, _ own: ServerStatus, _ clientPort: Int) {
        let (asked, members) = (loop.now, report.configuration.members)
        var statuses = [report.myID: own]
        for member in members where member.id != report.myID {
            guard let (host, port) = Self.address(of: member, among: members, ownPort: clientPort) else { continue }
            awaited += 1
            WordProbe.ask("srvr", host: host, port: port, on: loop, timeoutMilliseconds: Self.roundMilliseconds) {
                [self] answer in
                var status = ServerStatus(answer)
                // Do not count the probe's own connection.
                status.connections = status.connections.map { max(0, $0 - 1) }
                statuses[member.id] = status
                awaited -= 1
                if awaited == 0 { last = (asked, statuses) }
            }
        }
    }

    /// Returns a member's client address. If the configuration gives no client port, a member that is alone on its host
    /// is assumed to use the same port as this server.
    static func address(of member: EnsembleMember, among all: [EnsembleMember], ownPort: Int) -> (String, UInt16)? {
        guard let host = member.addresses.first?.host else { return nil }
        let isAlone = all.count { $0.addresses.first?.host == host } == 1
        guard let port = (member.clientPort ?? (isAlone ? ownPort : nil)).flatMap(UInt16.init(exactly:)) else {
            return nil
        }
        // Ignore a remote member's loopback address, because connecting to it would reach this machine instead.
        let named = member.clientHost.flatMap {
            HostText.isWildcard($0)
                || HostText.isLoopback($0) && !HostText.isLoopback(host) ? nil : $0
        }
        return (named ?? host, port)
    }
}
