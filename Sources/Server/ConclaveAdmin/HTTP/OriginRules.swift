import ConclaveSystem

/// Keeps pages of other sites from using a port through an operator's browser.
///
/// Such a page can send cross-origin requests, which the `Origin` and `Sec-Fetch-Site` headers reveal. It can also
/// point its own host name at this server (DNS rebinding), which the `Host` header reveals. Non-browser clients on the
/// network, such as monitoring agents, may use any host name.
struct OriginRules {
    private let names: Set<String>

    /// - Parameter names: This server's host names, in addition to `localhost` and numeric addresses.
    init(names: [String]) { self.names = Set(names.map { $0.lowercased() } + ["localhost"]) }

    func check(_ request: HTTPRequest, isOnLoopback: Bool) throws(HTTPError) {
        let host = request["host"]?.lowercased()
        if let host, isOnLoopback || request.isFromBrowser || request.isForConsole, !isOwn(host) {
            throw HTTPError(403, "this server does not know the name in the address; add it to conclave.httpHosts")
        }
        // A link to the console is harmless: the page holds no data.
        if request.path == ConsolePage.path, request["sec-fetch-dest"] == "document" { return }
        let own = ["http://", "https://"].map { $0 + (host ?? "") }
        guard request["origin"].map({ own.contains($0.lowercased()) }) ?? true,
            ["none", "same-origin", nil].contains(request["sec-fetch-site"])
        else { throw HTTPError(403, "cross-origin requests are refused") }
    }

    private func isOwn(_ authority: String) -> Bool {
        guard let host = (SocketAddress.split(authority) ?? SocketAddress.split(authority + ":80"))?.host else {
            return false
        }
        return names.contains(host) || SocketAddress(host: host, port: 0) != nil
    }
}

extension HTTPRequest {
    var isFromBrowser: Bool {
        self["user-agent"]?.hasPrefix("Mozilla/") == true
            || ["origin", "referer", "sec-fetch-site", "accept-language"].contains { self[$0] != nil }
    }

    var isForConsole: Bool { path == ConsolePage.path || path.hasPrefix(ConsolePage.path + "/") }
}
