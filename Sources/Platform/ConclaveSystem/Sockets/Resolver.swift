import CConclavePlatform
import ConclaveLibC

/// Turns names into addresses: getaddrinfo(3).
package enum Resolver {
    /// A failed lookup, with the system's error message.
    package struct Failure: Error, Equatable, Sendable, CustomStringConvertible {
        package let host: String
        package let message: String
        /// Whether the name service has answered that the name does not exist, instead of failing to answer.
        package let isUnknownName: Bool
        package var description: String { host + ": " + message }

        package init(host: String, message: String, isUnknownName: Bool = false) {
            (self.host, self.message, self.isUnknownName) = (host, message, isUnknownName)
        }
    }

    /// Returns a host's TCP addresses in the system's order of preference, without duplicates. A numeric address is
    /// returned without a lookup.
    ///
    /// Blocks, possibly for many seconds: never call it on an event loop or in a task.
    package static func resolve(host: String, port: UInt16) throws(Failure) -> [SocketAddress] {
        if let number = SocketAddress(host: host, port: port) { return [number] }
        guard !host.isEmpty, !host.utf8.contains(0) else { throw Failure(host: host, message: "not a host name") }
        var hints = addrinfo()
        hints.ai_family = AF_UNSPEC
        #if canImport(Glibc)
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        #else
        hints.ai_socktype = SOCK_STREAM
        #endif
        var list: UnsafeMutablePointer<addrinfo>?
        let result = getaddrinfo(host, nil, &hints, &list)
        guard result == 0 else {
            let message = result == EAI_SYSTEM ? Errno.current.description : String(cString: gai_strerror(result))
            let isUnknownName = result == EAI_NONAME && conclave_dns_denies_name(host) != 0
            throw Failure(host: host, message: message, isUnknownName: isUnknownName)
        }
        defer { freeaddrinfo(list) }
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

    /// Runs ``resolve(host:port:)`` on a new thread, and calls `completion` once on that thread. For a numeric address,
    /// or if the thread cannot start, `completion` is called before this function returns.
    package static func resolveInBackground(
        host: String, port: UInt16, completion: @escaping @Sendable (Result<[SocketAddress], Failure>) -> Void
    ) {
        if let number = SocketAddress(host: host, port: port) { return completion(.success([number])) }
        do throws(SystemError) {
            _ = try ThreadHandle(name: "resolver") {
                completion(Result { () throws(Failure) in try resolve(host: host, port: port) })
            }
        } catch {
            completion(.failure(Failure(host: host, message: error.description)))
        }
    }
}
