import ConclaveCore
import ConclaveReplica
import ConclaveTree

/// What a server of any make says to `srvr`. A value is `nil` where it says nothing that makes sense.
package struct ServerStatus: Sendable {
    package enum Mode: Equatable, Sendable, CustomStringConvertible {
        case standalone, leader, follower, observer, readOnly, looking
        /// As its leader sees it.
        case catchingUp, notConnected
        /// It has not said its mode; ``ServerStatus/problem`` may tell why.
        case unreachable, unknown
        /// A word that only another make of server knows.
        case other(String)

        init(_ text: String) {
            let known: [Mode] = [.standalone, .leader, .follower, .observer, .readOnly, .looking, .unknown]
            self = known.first { $0.description == text } ?? .other(text)
        }

        /// Whether it serves reads and writes.
        package var hasQuorum: Bool { [.standalone, .leader, .follower, .observer].contains(self) }

        package var description: String {
            switch self {
            case .standalone: "standalone"
            case .leader: "leader"
            case .follower: "follower"
            case .observer: "observer"
            case .readOnly: "read-only"
            case .looking: "looking"
            case .catchingUp: "catching up"
            case .notConnected: "not connected"
            case .unreachable: "unreachable"
            case .unknown: "unknown"
            case .other(let text): text
            }
        }
    }

    package var mode: Mode
    package var problem: String?
    package var zxid: Zxid?
    package var connections: Int?
    package var outstanding: Int?
    package var nodes: Int?
    package var received: Int?
    package var averageMilliseconds: Double?
    package var longestMilliseconds: Double?
    var admin: AdminEndpoint?

    init(mode: Mode) { self.mode = mode }

    init(_ server: ServerInspector) {
        mode = server.mode
        zxid = server.tree.lastProcessed
        connections = server.statistics.connections
        outstanding = server.load.outstanding
        averageMilliseconds = server.statistics.latency.average
    }

    package init(_ answer: WordProbe.Answer) {
        switch answer {
        case .failed(let reason): (mode, problem) = (.unreachable, reason)
        case .text(let text):
            let lines = text.split(whereSeparator: \.isNewline).prefix(100)
            let value = { (key: String) in lines.first { $0.hasPrefix(key + ": ") }?.dropFirst(key.count + 2) }
            let count = { (key: String) in value(key).flatMap { Int(digits: $0.utf8) } }
            mode = value("Mode").map { Mode(String(bytes: $0.utf8.prefix(16)).visible()) } ?? .unknown
            if text.contains("not currently serving") { mode = .looking }
            if mode == .unknown { problem = "it does not answer srvr; is this a client port, and does it want TLS?" }
            zxid = value("Zxid").flatMap { Int(digits: $0.utf8.dropFirst(2), radix: 16) }.map {
                Zxid(rawValue: Int64($0))
            }
            (connections, outstanding) = (count("Connections"), count("Outstanding"))
            (nodes, received) = (count("Node count"), count("Received"))
            admin = value("Admin port").flatMap { AdminEndpoint(text: $0) }
            let times = value("Latency min/avg/max")?.split(separator: "/").map(Self.number) ?? []
            if times.count == 3 { (averageMilliseconds, longestMilliseconds) = (times[1], times[2]) }
        }
    }

    /// A measurement in an answer, if one can compute with it.
    package static func number(_ text: Substring) -> Double? {
        Double(text).flatMap { (0..<1e14).contains($0) ? $0 : nil }
    }

    /// How many transactions it lacks; of those of an earlier epoch nobody knows the number.
    package func lag(behind newest: Zxid?) -> Int? {
        guard let zxid, let newest else { return nil }
        guard zxid < newest else { return 0 }
        return zxid.epoch == newest.epoch ? Int(newest.rawValue - zxid.rawValue) : Int(newest.counter)
    }
}
