import ConclaveCore
import ConclaveSystem
import ConclaveTransport

/// Connects to a server that may have several names and addresses. The first connection that succeeds is used.
///
/// ```
/// names ─ resolved in parallel ─▶ waiting ─ started one by one ─▶ under way ─ first success ─▶ completion
/// ```
///
/// An unreachable address can take seconds to fail, so the next address is tried after a short delay, or immediately
/// after a failure. The object is confined to its event loop, and its callbacks keep it alive until it completes.
///
/// If a name cannot be resolved, the addresses that it had before are tried.
///
/// Source: RFC 8305, section 5.
final class PeerDial {
    typealias Found = (socket: Socket, address: SocketAddress, host: String)

    /// Why no address has answered.
    struct Failure: Error { let reason: String }

    /// How long a connection attempt runs before the next address is tried in parallel.
    static let headStartMilliseconds: Int64 = 250
    /// The connect timeout for an address that a name had before. It is short because a name often disappears together
    /// with its address, and the server cannot dial the peer's new address until this attempt has ended.
    static let fallbackTimeoutMilliseconds: Int64 = 1_000

    private let loop: EventLoop
    private let timeoutMilliseconds: Int64
    private let resolver: FallbackResolver
    private let isAllowed: (SocketAddress) -> Bool
    private let onFallback: (Resolver.Failure, SocketAddress) -> Void
    /// The completion handler, or `nil` once it has been called.
    private var completion: ((Result<Found, Failure>) -> Void)?
    /// The number of name lookups that are still running.
    private var unresolvedCount = 0
    private var waiting: [SocketAddress] = []
    /// The configured host name from which each address was resolved.
    private var hosts: [SocketAddress: String] = [:]
    /// The addresses that come from an earlier lookup.
    private var fallbacks: Set<SocketAddress> = []
    private var underWay: [SocketAddress: Connector] = [:]
    private var timer: TimerToken?
    private var reasons: Set<String> = []

    /// - Parameters:
    ///   - timeoutMilliseconds: the connect timeout for each address.
    ///   - isAllowed: checked before an address is tried, and again when it has connected.
    ///   - onFallback: gets the failure of a lookup, and the first of the earlier addresses that are tried instead.
    ///   - completion: gets the connection, or the reasons when no address is left. Never called from within
    ///     ``start(_:)``.
    init(
        loop: EventLoop, timeoutMilliseconds: Int64, resolver: FallbackResolver = .shared,
        isAllowed: @escaping (SocketAddress) -> Bool,
        onFallback: @escaping (Resolver.Failure, SocketAddress) -> Void,
        completion: @escaping (Result<Found, Failure>) -> Void
    ) {
        self.loop = loop
        self.timeoutMilliseconds = timeoutMilliseconds
        self.resolver = resolver
        self.isAllowed = isAllowed
        self.onFallback = onFallback
        self.completion = completion
    }

    func start(_ hosts: [(host: String, port: Int)]) {
        for (host, port) in hosts {
            guard let port = UInt16(exactly: port) else { continue }
            unresolvedCount += 1
            resolver.resolve(host: host, port: port, on: loop) { self.resolved(host, $0) }
        }
        if unresolvedCount == 0 { loop.schedule(at: loop.now) { self.tryNext() } }
    }

    private func resolved(_ host: String, _ answer: FallbackResolver.Answer) {
        let found = answer.addresses
        if let failure = answer.failure {
            reasons.insert("cannot resolve \(failure)")
            fallbacks.formUnion(found)
            if let address = found.first { onFallback(failure, address) }
        }
        for address in found where hosts[address] == nil { hosts[address] = host }
        unresolvedCount -= 1
        for address in found where underWay[address] == nil && !waiting.contains(address) { waiting.append(address) }
        // While the timer runs, the latest attempt still has its head start.
        if timer == nil { tryNext() }
    }

    private func tryNext() {
        guard completion != nil else { return }
        if let timer { loop.cancel(timer) }
        timer = nil
        while !waiting.isEmpty {
            let address = waiting.removeFirst()
            guard isAllowed(address) else { continue }
            let limit = min(timeoutMilliseconds, fallbacks.contains(address) ? Self.fallbackTimeoutMilliseconds : .max)
            underWay[address] = Connector.connect(on: loop, to: address, timeoutMilliseconds: limit) {
                self.tried(address, $0)
            }
            timer = loop.schedule(at: loop.now.advanced(byMilliseconds: Self.headStartMilliseconds)) {
                self.timer = nil
                self.tryNext()
            }
            return
        }
        guard underWay.isEmpty, unresolvedCount == 0 else { return }
        end(
            .failure(Failure(reason: reasons.isEmpty ? "no address to dial" : reasons.sorted().joined(separator: "; ")))
        )
    }

    private func tried(_ address: SocketAddress, _ result: Result<Socket, SystemError>) {
        underWay[address] = nil
        if case .failure(let error) = result { reasons.insert(error.description) }
        guard case .success(let socket) = result else { return tryNext() }
        guard isAllowed(address) else {
            socket.close()
            return tryNext()
        }
        end(.success((socket, address, hosts[address] ?? address.host)))
    }

    private func end(_ outcome: Result<Found, Failure>) {
        if let timer { loop.cancel(timer) }
        timer = nil
        for connector in underWay.values { connector.cancel() }
        underWay = [:]
        let completion = completion
        self.completion = nil
        completion?(outcome)
    }
}
