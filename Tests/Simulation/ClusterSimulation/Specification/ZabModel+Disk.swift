import ConclaveCore
import ConclaveSimulator

/// Disks and crashes. The published model decides and stores in one step, whereas a real server needs two.
extension ZabModel {
    enum Write: Hashable, Sendable {
        case acceptedEpoch(Int64)
        case currentEpoch(Int64)
        case append(History.Entry)
        case replace(History)
    }

    /// Handles a server's decision to change its persistent state.
    mutating func order(_ write: ServerStep.Write, at server: Int) throws(Rejection) {
        let follows = servers[server].state == .following
        let change: Write
        switch write {
        case .acceptedEpoch(let epoch):
            if follows { try promise(epoch, at: server) } else { try chooseEpoch(epoch, at: server) }
            change = .acceptedEpoch(epoch)
        case .currentEpoch(let epoch):
            if follows { try adopt(epoch, at: server) } else { try beginEpoch(epoch, at: server) }
            change = .currentEpoch(epoch)
        case .transaction(let zxid, let body):
            change = .append(follows ? try accept(zxid, body, at: server) : try propose(zxid, body, at: server))
            servers[server].lastProcessed = zxid
        case .cut(let zxid): change = .replace(try truncated(behind: zxid, at: server))
        case .snapshot(let zxid):
            change = .replace(try installed(through: zxid, at: server))
            servers[server].lastProcessed = zxid
        }
        servers[server].memory.apply(change)
        servers[server].writes.append(change)
    }

    /// Handles the disk's confirmation of the oldest pending writes.
    mutating func store(_ receipt: ServerStep.Receipt, at server: Int) throws(Rejection) {
        switch (receipt, servers[server].writes.first) {
        case (.transactions(let zxid), .append):
            while case .append(let entry) = servers[server].writes.first, entry.zxid <= zxid { storeFirst(at: server) }
        case (.epoch, .acceptedEpoch), (.epoch, .currentEpoch):
            storeFirst(at: server)
            try considerBroadcast(at: server)
        case (.cut(let last), .replace(let history)):
            try require(
                chronicle.find(last, in: history) == history.end, "FollowerProcessSyncMessage",
                "the log ends at \(last), the history at \(history.last)")
            servers[server].lastProcessed = last
            fallthrough
        case (.snapshot, .replace):
            storeFirst(at: server)
            try checkDurability()
        case (.notCut, .replace):
            servers[server].writes.removeFirst()
            servers[server].memory.history = servers[server].disk.history
        default: throw Rejection("StateConsistent", "the disk reports \(receipt) out of turn")
        }
    }

    private mutating func storeFirst(at server: Int) {
        let write = servers[server].writes.removeFirst()
        servers[server].disk.apply(write)
    }

    mutating func nodeCrash(_ server: Int) {
        servers[server] = Server(disk: servers[server].disk, writes: servers[server].writes)
        for connection in Array(msgs.keys) { close(connection, at: server) }
    }

    /// Checks that a starting server finds what its disk had confirmed, plus some prefix of the writes that were
    /// pending.
    mutating func nodeStart(_ server: Int, acceptedEpoch: Int64, currentEpoch: Int64, last: Zxid) throws(Rejection) {
        var (found, writes) = (servers[server].disk, servers[server].writes)
        while true {
            // A log is truncated from its end, and a crash may interrupt the truncation anywhere.
            var least = found.history.count
            if case .replace(let next) = writes.first { least = found.history.sharedCount(with: next) }
            if (found.acceptedEpoch, found.currentEpoch) == (acceptedEpoch, currentEpoch),
                let count = chronicle.find(last, in: found.history)?.count, count >= least
            {
                found.history = found.history.prefix(count)
                servers[server] = Server(state: .looking, memory: found, disk: found, lastProcessed: last)
                return try checkDurability()
            }
            guard let write = writes.popFirst() else { break }
            found.apply(write)
        }
        let disk = servers[server].disk
        throw Rejection(
            "NodeStart",
            """
            starts with the epochs \(acceptedEpoch) and \(currentEpoch) at \(last), and had stored \
            \(disk.acceptedEpoch) and \(disk.currentEpoch) at \(disk.history.last)
            """)
    }
}

extension ZabModel.Persistent {
    fileprivate mutating func apply(_ write: ZabModel.Write) {
        switch write {
        case .acceptedEpoch(let epoch): acceptedEpoch = epoch
        case .currentEpoch(let epoch): currentEpoch = epoch
        case .append(let entry): history.entries.append(entry)
        case .replace(let other): history = other
        }
    }
}
