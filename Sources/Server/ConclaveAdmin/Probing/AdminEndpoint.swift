import ConclaveCore

/// A server's admin port, as advertised in its reply to `srvr`: `Admin port: 8080 https loopback console`.
struct AdminEndpoint: Equatable, Sendable {
    let port: UInt16
    let demandsTLS: Bool
    let isOnLoopback: Bool
    let hasConsole: Bool

    /// Returns `nil` if the server has not opened an admin port.
    init?(_ http: HTTPSettings) {
        guard let port = http.opened.admin.flatMap(UInt16.init(exactly:)) else { return nil }
        self.port = port
        demandsTLS = http.demandsTLS
        isOnLoopback = http.adminAddress.map(HostText.isLoopback) ?? true
        hasConsole = http.console != .off
    }

    init?(text: Substring) {
        let words = text.split(separator: " ")
        guard let port = words.first.flatMap({ UInt16($0) }) else { return nil }
        self.port = port
        demandsTLS = words.contains("https")
        isOnLoopback = words.contains("loopback")
        hasConsole = words.contains("console")
    }

    var text: String {
        "\(port) \(demandsTLS ? "https" : "http")\(isOnLoopback ? " loopback" : "")\(hasConsole ? " console" : "")"
    }

    /// Returns whether the server's console is enabled and can be reached through the address `host`.
    func servesConsole(at host: String) -> Bool { hasConsole && (!isOnLoopback || HostText.isLoopback(host)) }
}
