/// The work of ``GetWorkload``, ``SetWorkload`` and ``LockWorkload`` in the commands of Redis.
///
/// Source: the Redis serialization protocol, version 2; the lock is that of Redis' manual for a single instance.
struct RedisWorkload: Workload {
    enum Kind { case get, set, lock }

    static let name = "redis"
    let kind: Kind
    let connections: Int
    let depth: Int
    /// The commands that each lane sends in a cycle, and each lane's position in its cycle.
    private var commands: [[[UInt8]]] = []
    private var turns: [Int] = []

    private static let value = String(repeating: "v", count: 100)
    /// A script that releases the lock only for its holder.
    private static let release = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"

    init(_ kind: Kind, connections: Int, depth: Int) {
        self.kind = kind
        self.connections = connections
        self.depth = depth
    }

    mutating func prepare(_ lane: LoadConnection) throws {
        func call(_ command: [UInt8]) throws -> [UInt8] {
            lane.queueAsIs(command, at: 0)
            try lane.sendWaiting()
            return try lane.receiveWaiting()
        }
        let keys = (0..<64).map { "\(LoadTree.root)/set/n\($0)" }
        let sets = keys.map { Self.command("SET", $0, Self.value) }
        for set in sets { _ = try call(set) }
        let script = String(
            decoding: try call(Self.command("SCRIPT", "LOAD", Self.release)).dropLast(2).suffix(40), as: UTF8.self)
        turns = Array(repeating: 0, count: connections)
        commands = LockWorkload.paths(connections).map { lock in
            switch kind {
            case .get: keys.map { Self.command("GET", $0) }
            case .set: sets
            case .lock:
                [
                    Self.command("SET", lock, Self.value, "NX", "PX", "30000"),
                    Self.command("EVALSHA", script, "1", lock, Self.value),
                ]
            }
        }
    }

    mutating func send(on lane: LoadConnection, at now: Int64) {
        lane.queueAsIs(commands[lane.index][turns[lane.index] % commands[lane.index].count], at: now)
        turns[lane.index] += 1
    }

    mutating func received(_ payload: UnsafeRawBufferPointer, on lane: LoadConnection) throws(LoadError) -> Bool {
        switch (kind, payload[0]) {
        case (.get, UInt8(ascii: "$")) where payload.count == 108: return true
        case (.set, UInt8(ascii: "+")): return true
        case (.lock, UInt8(ascii: "+")): return false
        case (.lock, UInt8(ascii: ":")) where payload[1] == UInt8(ascii: "1"): return true
        default: throw LoadError("Redis answers \(String(decoding: payload.dropLast(2), as: UTF8.self))")
        }
    }

    private static func command(_ words: String...) -> [UInt8] {
        Array(("*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()).utf8)
    }

    /// Returns the first reply, which is a line or a length-prefixed string, or `nil` if it is still incomplete.
    static func firstReply(in bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard let lineEnd = bytes.firstIndex(of: UInt8(ascii: "\n")) else { return nil }
        var end = lineEnd + 1
        if bytes[0] == UInt8(ascii: "$"), bytes[1] != UInt8(ascii: "-") {
            end += bytes[1..<(lineEnd - 1)].reduce(0) { $0 * 10 + Int($1 & 0xF) } + 2
        }
        return end <= bytes.count ? UnsafeRawBufferPointer(rebasing: bytes[..<end]) : nil
    }
}
