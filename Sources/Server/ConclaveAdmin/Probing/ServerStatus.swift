import ConclaveCore
import ConclaveReplica
import ConclaveTree

/// The parsed reply to `srvr` from any ZooKeeper implementation. A property is `nil` if its field is missing or
/// malformed.
package struct ServerStatus: Sendable {
    package enum Mode: Equatable, Sendable, CustomStringConvertible {
        case standalone, leader, follower, observer, readOnly, looking
        /// The states of a follower or observer that only its leader can report.
        case catchingUp, notConnected
        /// The server did not report a mode. ``ServerStatus/problem`` may give the reason.
        case unreachable, unknown
        /// An unrecognised mode, reported by another ZooKeeper implementation.
        case other(String)

        init(_ text: String) {
            let known: [Mode] = [.standalone, .leader, .follower, .observer, .readOnly, .looking, .unknown]
            self = known.first { $0.description == text } ?? .other(text)
        }

        /// Whether a server in this mode serves both reads and writes.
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

    /// Parses a number from a reply. Returns `nil` if it is negative, not finite, or too large for safe arithmetic.
    package static func number(_ text: Substring) -> Double? {
        Double(text).flatMap { (0..<1e14).contains($0) ? $0 : nil }
    }

    /// Returns how many transactions this server is behind `newest`. Only the newest epoch is counted, because zxids do
    /// not show how many transactions an earlier epoch had.
    package func lag(behind newest: Zxid?) -> Int? {
        guard let zxid, let newest else { return nil }
        guard zxid < newest else { return 0 }
        return zxid.epoch == newest.epoch ? Int(newest.rawValue - zxid.rawValue) : Int(newest.counter)
    }
}
