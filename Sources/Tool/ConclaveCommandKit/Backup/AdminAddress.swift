import ConclaveCore
import ConclaveSystem

/// Where a server offers its files: `http://HOST:PORT` or `https://HOST:PORT`, with a path if it is not the usual one.
package struct AdminAddress: Equatable, Sendable {
    package let isSecure: Bool
    package let host: String
    package let port: UInt16
    /// Of the command `files`.
    package let path: String

    /// Whether a text is meant to be an address, and not a file.
    package static func isMeant(by text: String) -> Bool { text.hasPrefix("http://") || text.hasPrefix("https://") }

    /// `nil` also for an address with a password or a query.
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
