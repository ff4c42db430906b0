import ConclaveCore

/// A session's connection, as reported by the server that the client is connected to. The client's identities are not
/// included, because they never leave that server.
///
/// Servers exchange this record as a line in the format of `cons`, optionally with the extra fields `idle` and
/// `watches`.
struct SessionConnection: Equatable {
    private static let lineBytes = 1_024

    let session: SessionID
    let peer: String
    var since: Int64?
    var timeoutMilliseconds: Int64?
    var requests: Int64?
    /// The time since the server last replied to the client, including replies to pings.
    var idleMilliseconds: Int64?
    var watches: Int64?

    var line: String {
        let fields = [
            ("est", since), ("to", timeoutMilliseconds), ("recved", requests), ("idle", idleMilliseconds),
            ("watches", watches),
        ]
        let known = fields.compactMap { name, value in value.map { ",\(name)=\($0)" } }
        return " /\(peer)[1](sid=\(session)\(known.joined()))\n"
    }
}

extension SessionConnection {
    /// Parses a line of `cons`. Returns `nil` unless the line describes a connection that has a session.
    init?(line: ArraySlice<UInt8>) {
        guard line.count <= Self.lineBytes, line.last == UInt8(ascii: ")"),
            let slash = line.firstIndex(of: UInt8(ascii: "/")), let bracket = line.lastIndex(of: UInt8(ascii: "[")),
            let open = line.lastIndex(of: UInt8(ascii: "(")), slash < bracket
        else { return nil }
        let fields = line[(open + 1)...].dropLast().split(separator: UInt8(ascii: ","))
        func text(_ key: String) -> String? {
            fields.first { $0.starts(with: key.utf8) }.map { String(bytes: $0.dropFirst(key.utf8.count)) }
        }
        let number = { (key: String) in text(key).flatMap { Int64($0) } }
        guard let session = text("sid=").flatMap({ SessionID(hexadecimal: $0) }) else { return nil }
        self.init(
            session: session, peer: String(bytes: line[(slash + 1)..<bracket]), since: number("est="),
            timeoutMilliseconds: number("to="), requests: number("recved="), idleMilliseconds: number("idle="),
            watches: number("watches="))
    }
}

extension SessionID {
    init?(hexadecimal text: String) {
        guard let number = UInt64(text.trimmingPrefix("0x"), radix: 16) else { return nil }
        self.init(rawValue: Int64(bitPattern: number))
    }
}
