import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveWire
import Testing

extension ReplicaRing {
    var ids: [ServerID] { nodes.map(\.options.myID) }
    var serving: [ServerID] { ids.filter { role($0).hasQuorum } }

    /// Servers that all have the nodes 1 to 4, as the last entries of their only log.
    static func written(_ count: Int = 3) throws -> ReplicaRing {
        var ring = try ReplicaRing(count, apart: false)
        ring.advance(milliseconds: 1_000)
        try ring.write(1...4)
        return ring
    }

    /// Creates nodes, and sees that each is acknowledged.
    mutating func write(_ names: ClosedRange<Int>) throws {
        let leader = try #require(leader)
        let (connection, _) = try greet(leader, .new())
        for name in names {
            send(.create("/\(name)", [1, 2, 3]), xid: Int32(name), on: connection, at: leader)
            let header = try reply(connection)
            try #require(header?.error == .ok)
        }
    }

    /// All servers stop at once, and start again.
    mutating func restart(_ change: (ServerID, inout SimulatedDisk) throws -> Void) throws {
        for id in ids { cut(id) }
        for id in ids { try crash(id) { try change(id, &$0) } }
        heal()
    }

    func allServe(_ names: ClosedRange<Int>) -> Bool {
        serving == ids && ids.allSatisfy { id in names.allSatisfy { shows($0, at: id) } }
    }

    func hasSaid(_ id: ServerID, _ text: String) -> Bool { notes[id, default: []].contains { $0.contains(text) } }

    /// Whether a server has advised recovering `target`, which is `nil` for that server itself.
    func advisesRecovery(_ id: ServerID, of target: ServerID?) -> Bool {
        remedies[id, default: []].contains { if case .recover(target, _) = $0 { true } else { false } }
    }
}

extension SimulatedDisk {
    static let folder = "/data/version-2/"
    static let firstLog = folder + "log.100000001"

    /// An empty disk on which the operator has permitted a first start without the other voters.
    static var ofFounder: SimulatedDisk {
        var disk = SimulatedDisk()
        disk.put([], at: "/data/" + FileName.initialize)
        return disk
    }

    /// Where the entries of a log are.
    func entries(of path: String = firstLog) throws -> [Range<Int>] {
        var reader = ByteReader(try #require(contents(of: path)))
        try reader.skip(16)
        var found: [Range<Int>] = []
        while case let start = reader.offset, (try? reader.readInt64()) ?? 0 != 0 {
            _ = try reader.readRange()
            try reader.skip(1)
            found.append(start..<reader.offset)
        }
        return found
    }

    /// Flips a bit in the entry that creates one of the nodes 1 to 4.
    mutating func spoil(node: Int) throws { flipBit((try entries()[node].lowerBound + 50) * 8, in: Self.firstLog) }
}
