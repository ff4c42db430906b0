import ConclaveSession
import ConclaveSimulator

/// The connections on which a client checks whether servers run; see ``SessionAction/check(id:_:)``.
package struct ServerChecks: Sendable {
    package static let word = "isro"

    private var checks: [(link: Link, id: UInt32, countsClose: Bool)] = []
    private static let limit = 16

    package init() {}

    /// - Parameter present: the server to which the session is connected. It is checked if `host` is `nil`.
    package mutating func begin(_ id: UInt32, _ host: HostAddress?, present: Int, _ world: inout World) {
        if checks.count == Self.limit { world.close(checks.removeFirst().link) }
        let server = host.map { ClusterOptions.index(ofHost: $0.host) } ?? present
        checks.append((world.dial(server, .client), id, host == nil))
    }

    package func has(_ link: Link) -> Bool { checks.contains { $0.link == link } }

    package func dialled(_ link: Link, _ world: inout World) { world.send(Array(Self.word.utf8), on: link) }

    /// Ends a check because bytes have arrived or the connection has ended.
    /// - Returns: the id of the check, if this counts as an answer to it.
    package mutating func ended(_ link: Link, wasAnswered: Bool, _ world: inout World) -> UInt32? {
        guard let index = checks.firstIndex(where: { $0.link == link }) else { return nil }
        let check = checks.remove(at: index)
        world.close(link)
        return wasAnswered || check.countsClose ? check.id : nil
    }
}
