import ConclaveCore

/// Where a server has its admin port. It tells that in `srvr`: `Admin port: 8080 https loopback console`.
struct AdminEndpoint: Equatable, Sendable {
    let port: UInt16
    let demandsTLS: Bool
    let isOnLoopback: Bool
    let hasConsole: Bool

    /// `nil` without an admin port.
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

    /// Whether the console's routes can be asked at the host by which the server is known here.
    func servesConsole(at host: String) -> Bool { hasConsole && (!isOnLoopback || HostText.isLoopback(host)) }
}
