// With SO_REUSEADDR, Darwin refuses a bind only if a listener has exactly the same address. A second server could
// therefore listen on 127.0.0.1 beside one on 0.0.0.0 and take its new clients, so that one lock had two holders.
// Linux refuses such a bind by itself, and compiles this file only so that the tests can compare the two.
// Source: xnu, `in_pcbbind` and `in_pcblookup_local` in bsd/netinet/in_pcb.c.
extension Socket {
    /// Throws `EADDRINUSE` if a socket listens on an address that overlaps `address`.
    ///
    /// Each overlapping address is bound for a moment. Unlike a trial connection, this cannot block and is invisible
    /// to the other server. Connections in TIME_WAIT do not count as a conflict.
    static func requireNoListener(overlapping address: SocketAddress, onlyIPv6: Bool) throws(SystemError) {
        for other in addresses(overlapping: address, onlyIPv6: onlyIPv6) {
            do throws(SystemError) {
                try bound(to: other, onlyIPv6: true).stopListening()
            } catch {
                // Other errors, such as a machine without IPv6, say nothing about the port.
                if error.errno == .addressInUse { throw SystemError("bind \(address)", errno: .addressInUse) }
            }
        }
    }

    /// The other addresses at which a listener would compete with one at `address` for the same clients.
    ///
    /// For a wildcard address, loopback is the only interface that is listed. The kernel prefers the more specific
    /// listener, so a wildcard listener never takes the clients of a server on another interface.
    static func addresses(overlapping address: SocketAddress, onlyIPv6: Bool) -> [SocketAddress] {
        guard address.port != 0 else { return [] }
        let hosts =
            switch (address.family, address.isAny) {
            case (.ipv4, false): ["0.0.0.0"]
            case (.ipv4, true): ["127.0.0.1"]
            case (.ipv6, false): ["::"]
            case (.ipv6, true): onlyIPv6 ? ["::1"] : ["::1", "0.0.0.0", "127.0.0.1"]
            }
        return hosts.compactMap { SocketAddress(host: $0, port: address.port) }
    }
}
