import ConclaveLibC
import ConclaveSystem

/// Tells systemd the state of a service with `Type=notify`.
///
/// - Source: sd_notify(3).
struct ServiceNotifier: Sendable {
    static let variable = "NOTIFY_SOCKET"

    /// The address of systemd's socket: a path, or `@` followed by a name in Linux's abstract namespace.
    let address: String

    /// Sends lines such as `READY=1` in one datagram. Waits at most a second if the socket's buffer is full.
    func send(_ state: String) throws(SystemError) {
        var (target, name) = (sockaddr_un(), Array(address.utf8))
        let room = MemoryLayout.size(ofValue: target.sun_path)
        guard address.hasPrefix("/") || address.hasPrefix("@"), name.count < room else {
            throw SystemError("not a valid Unix socket address", errno: .invalid)
        }
        if address.hasPrefix("@") { name[0] = 0 }
        target.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &target.sun_path) { $0.copyBytes(from: name) }
        // Pass the exact length, because trailing zero bytes would count as part of an abstract name.
        let length = socklen_t(MemoryLayout<sockaddr_un>.size - room + name.count)
        #if canImport(Glibc)
        let number = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
        #else
        let number = socket(AF_UNIX, SOCK_DGRAM, 0)
        #endif
        guard number >= 0 else { throw SystemError("socket") }
        defer { FileDescriptor(rawValue: number).close() }
        var patience = timeval(tv_sec: 1, tv_usec: 0)
        guard setsockopt(number, SOL_SOCKET, SO_SNDTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size)) == 0 else {
            throw SystemError("setsockopt")
        }
        let sent = withUnsafePointer(to: &target) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                sendto(number, state, state.utf8.count, 0, $0, length)
            }
        }
        guard sent >= 0 else { throw SystemError("sendto") }
    }
}
