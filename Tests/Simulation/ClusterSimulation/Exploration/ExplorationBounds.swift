/// How much may happen in one history of an exploration.
package struct ExplorationBounds: Hashable, Sendable {
    package var servers = 3
    /// Transactions that clients ask for.
    package var writes = 0
    /// Losses of power. A server that is down may start again at any time.
    package var crashes = 0
    /// Connections that break with everything that is on its way.
    package var breaks = 0
    /// Jumps of one server's clock beyond all its limits.
    package var timeouts = 0
    /// The history begins when all servers serve, after one fixed way there. Otherwise it begins with empty disks.
    package var beginsServing = false
    /// Votes arrive in every order too. Otherwise each arrives at once.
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

    /// What `simulate --explore` goes through, in this order.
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
