/// Limits how much may happen in one history of an exploration.
package struct ExplorationBounds: Hashable, Sendable {
    package var servers = 3
    /// The number of transactions that clients request.
    package var writes = 0
    /// The number of power losses. A server that is down may start again at any time.
    package var crashes = 0
    /// The number of connections that break, losing all data in flight.
    package var breaks = 0
    /// How often a server's clock jumps past all of its timeouts.
    package var timeouts = 0
    /// Whether the history begins with all servers serving, after one fixed start-up sequence. Otherwise it begins with
    /// empty disks.
    package var beginsServing = false
    /// Whether every order in which votes can arrive is explored too. Otherwise each vote arrives at once.
    package var ordersVotes = false
    /// Followers always catch up from a snapshot.
    package var sendsSnapshots = false

    /// Reads `servers=2,writes=1,crashes=1,breaks=1,timeouts=1,serving,votes,snapshots` or any part of it, with 2 to 5 servers.
    package init?(_ text: String) {
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let words = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            switch (words[0], words.last.flatMap { UInt8($0) }.map(Int.init)) {
            case ("servers", let count?) where 2...5 ~= count: servers = count
            case ("writes", let count?): writes = count
            case ("crashes", let count?): crashes = count
            case ("breaks", let count?): breaks = count
            case ("timeouts", let count?): timeouts = count
            case ("serving", _) where words.count == 1: beginsServing = true
            case ("votes", _) where words.count == 1: ordersVotes = true
            case ("snapshots", _) where words.count == 1: sendsSnapshots = true
            default: return nil
            }
        }
    }

    /// The bounds that `simulate --explore` works through, in this order.
    package static let ladder = [
        "writes=1", "writes=3,serving", "writes=1,breaks=1,serving", "writes=1,timeouts=1,serving",
        "timeouts=2,serving", "writes=1,crashes=1,serving,votes", "writes=1,crashes=1,serving,snapshots",
        "servers=2,writes=1,crashes=2", "servers=5,writes=1,serving", "writes=2,crashes=1,serving", "crashes=1",
        "writes=1,crashes=2,serving",
    ].compactMap(ExplorationBounds.init)
}

extension ExplorationBounds: CustomStringConvertible {
    package var description: String {
        let counts = [
            ("servers", servers), ("writes", writes), ("crashes", crashes), ("breaks", breaks), ("timeouts", timeouts),
        ]
        var parts = counts.filter { $0.1 > 0 }.map { "\($0.0)=\($0.1)" }
        if beginsServing { parts.append("serving") }
        if ordersVotes { parts.append("votes") }
        if sendsSnapshots { parts.append("snapshots") }
        return parts.joined(separator: ",")
    }
}
