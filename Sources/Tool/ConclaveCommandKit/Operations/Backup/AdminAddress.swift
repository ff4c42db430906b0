import ConclaveCore
import ConclaveSystem

/// The URL from which a backup reads a server's files: `http://HOST:PORT` or `https://HOST:PORT`, optionally with a
/// custom path.
package struct AdminAddress: Equatable, Sendable {
    package let isSecure: Bool
    package let host: String
    package let port: UInt16
    /// The URL path of the admin port's `files` command.
    package let path: String

    /// Returns whether `text` looks like a URL instead of a file name.
    package static func isMeant(by text: String) -> Bool { text.hasPrefix("http://") || text.hasPrefix("https://") }

    /// Parses a URL. Returns `nil` if it is malformed, or contains credentials or a query.
    package init?(_ text: String) {
        guard Self.isMeant(by: text), text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && !"@?#".utf8.contains($0) })
        else { return nil }
        isSecure = text.hasPrefix("https")
        let rest = text.dropFirst(isSecure ? 8 : 7)
        let authority = rest.prefix { $0 != "/" }
        guard
            let found = SocketAddress.split(authority) ?? SocketAddress.split(authority + (isSecure ? ":443" : ":80")),
            !found.host.isEmpty
        else { return nil }
        (host, port) = found
        let given = String(rest.dropFirst(authority.count))
        path = ["", "/", "/commands", "/commands/"].contains(given) ? "/commands/files" : given
    }

    var authority: String { HostText.joined(host, Int(port)) }
    var origin: String { (isSecure ? "https://" : "http://") + authority }
}
