import CConclavePlatform
import ConclaveLibC
import Synchronization

/// Turns names into addresses: getaddrinfo(3).
package enum Resolver {
    /// A failed lookup, with the system's error message.
    package struct Failure: Error, Equatable, Sendable, CustomStringConvertible {
        package let host: String
        package let message: String
        /// Whether DNS has answered that the complete name which last resolved does not exist any more.
        package let isUnknownName: Bool
        package var description: String { host + ": " + message }

        package init(host: String, message: String, isUnknownName: Bool = false) {
            (self.host, self.message, self.isUnknownName) = (host, message, isUnknownName)
        }
    }

    /// The canonical name to which each host last resolved. It is emptied when it is full.
    package final class CanonicalNames: Sendable {
        private static let limit = 1_024
        private let byHost = Mutex<[String: String]>([:])

        package init() {}

        fileprivate subscript(host: String) -> String? {
            get { byHost.withLock { $0[host] } }
            set {
                byHost.withLock { names in
                    if names.count >= Self.limit { names = [:] }
                    names[host] = newValue
                }
            }
        }
    }

    /// Returns a host's TCP addresses in the system's order of preference, without duplicates. A numeric address is
    /// returned without a lookup.
    ///
    /// Blocks, possibly for many seconds: never call it on an event loop or in a task.
    ///
    /// - Parameter names: the memory without which no failure is known to be ``Failure/isUnknownName``.
    package static func resolve(host: String, port: UInt16, names: CanonicalNames? = nil) throws(Failure)
        -> [SocketAddress]
    {
        if let number = SocketAddress(host: host, port: port) { return [number] }
        guard !host.isEmpty, !host.utf8.contains(0) else { throw Failure(host: host, message: "not a host name") }
        var hints = addrinfo()
        (hints.ai_family, hints.ai_flags) = (AF_UNSPEC, AI_CANONNAME)
        #if canImport(Glibc)
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        #else
        hints.ai_socktype = SOCK_STREAM
        #endif
        var list: UnsafeMutablePointer<addrinfo>?
        let result = getaddrinfo(host, nil, &hints, &list)
        guard result == 0 else {
            let message = result == EAI_SYSTEM ? Errno.current.description : String(cString: gai_strerror(result))
            let isUnknownName = names?[host].map { conclave_dns_denies_name(host, $0, result) != 0 } ?? false
            if isUnknownName { names?[host] = nil }
            throw Failure(host: host, message: message, isUnknownName: isUnknownName)
        }
        defer { freeaddrinfo(list) }
        names?[host] = list?.pointee.ai_canonname.map { String(cString: $0) }
        var addresses: [SocketAddress] = []
        var next = list
        while let entry = next {
            if let address = SocketAddress(entry.pointee.ai_addr, length: entry.pointee.ai_addrlen)?.with(port: port),
                !addresses.contains(address)
            {
                addresses.append(address)
            }
            next = entry.pointee.ai_next
        }
        guard !addresses.isEmpty else { throw Failure(host: host, message: "no address") }
        return addresses
    }

    /// Runs ``resolve(host:port:names:)`` on a new thread, and calls `completion` once on that thread. For a numeric address,
    /// or if the thread cannot start, `completion` is called before this function returns.
    package static func resolveInBackground(
        host: String, port: UInt16, names: CanonicalNames? = nil,
        completion: @escaping @Sendable (Result<[SocketAddress], Failure>) -> Void
    ) {
        if let number = SocketAddress(host: host, port: port) { return completion(.success([number])) }
        do throws(SystemError) {
            _ = try ThreadHandle(name: "resolver") {
                completion(Result { () throws(Failure) in try resolve(host: host, port: port, names: names) })
            }
        } catch {
            completion(.failure(Failure(host: host, message: error.description)))
        }
    }
}
