/// Classifies and formats the host strings in a configuration, without any name lookup.
package enum HostText {
    package static func isWildcard(_ host: String) -> Bool { host == "0.0.0.0" || host == "::" }

    package static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || host == "::1" || host.hasPrefix("127.")
    }

    /// `HOST:PORT`, with brackets around an IPv6 address.
    package static func joined(_ host: String, _ port: Int) -> String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}
