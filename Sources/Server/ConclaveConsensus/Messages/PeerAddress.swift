/// The host and port on which a server accepts connections from other servers.
package struct PeerAddress: Hashable, Sendable {
    /// A name or an address literal, without brackets.
    package var host: String
    /// The TCP port, or 0 if it is unknown.
    package var port: Int

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Whether the address is unusable for connecting, because its host is a wildcard or its port is unknown.
    package var isWildcard: Bool {
        port == 0 || host == "0.0.0.0" || host.utf8.allSatisfy { $0 == UInt8(ascii: "0") || $0 == UInt8(ascii: ":") }
    }

    /// Parses `host:port`, where an IPv6 host is in brackets. Returns `nil` for any other text.
    package init?(_ text: Substring) {
        guard let colon = text.lastIndex(of: ":"), let port = Int(text[text.index(after: colon)...]),
            (0...65_535).contains(port)
        else { return nil }
        var host = text[..<colon]
        if host.first == "[", host.last == "]" { host = host.dropFirst().dropLast() }
        guard !host.isEmpty, !host.contains("["), !host.contains("]") else { return nil }
        self.init(host: String(host), port: port)
    }
}

extension PeerAddress: CustomStringConvertible {
    /// The wire format, `host:port`, with brackets around an IPv6 host.
    package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
