import ConclaveCore
import ConclaveSystem
import Synchronization

/// Resolves host names, and falls back to a name's previous addresses if the lookup fails or hangs.
///
/// Every call makes a new lookup, so a working name service always decides. That includes its answer that a name no
/// longer exists, because the address may then belong to another ensemble. ``KnownAddresses`` has the limits.
package final class FallbackResolver: Sendable {
    /// The addresses to try for a name.
    package struct Answer: Equatable, Sendable {
        /// The addresses, which are empty only if the lookup has failed and none are known for the name.
        package let addresses: [SocketAddress]
        /// Why the lookup has failed, or `nil` if the addresses are current.
        package let failure: Resolver.Failure?
    }

    /// Starts a lookup of a host and port, and calls its last argument once, on any thread.
    package typealias Lookup =
        @Sendable (String, UInt16, @escaping @Sendable (Result<[SocketAddress], Resolver.Failure>) -> Void) -> Void

    /// The resolver of all clients and servers in the process. Its addresses outlast their sessions and restarts.
    package static let shared = FallbackResolver()

    private let lookup: Lookup
    private let known = Mutex(KnownAddresses())

    package init(lookup: @escaping Lookup) { self.lookup = lookup }

    /// Creates a resolver that uses the system's name service, and knows no addresses yet.
    package convenience init() {
        let names = Resolver.CanonicalNames()
        self.init { Resolver.resolveInBackground(host: $0, port: $1, names: names, completion: $2) }
    }

    /// Resolves a name. It must be called on `loop`, where it calls `completion` once, after it has returned.
    package func resolve(host: String, port: UInt16, on loop: EventLoop, completion: @escaping (Answer) -> Void) {
        let caller = Caller(completion)
        let confined = LoopConfined(caller, on: loop)
        if let number = SocketAddress(host: host, port: port) {
            return loop.submit { confined.withValue { $0.answer(Answer(addresses: [number], failure: nil), on: loop) } }
        }
        let deadline = lookUp(host, port) { [self] result in
            let answer =
                switch result {
                case .success(let addresses): Answer(addresses: addresses, failure: nil)
                case .failure(let failure): fallback(after: failure, host, port)
                }
            loop.submit { confined.withValue { $0.answer(answer, on: loop) } }
        }
        guard let deadline else { return }
        caller.timer = loop.schedule(at: deadline) { [self] in
            caller.timer = nil
            known.withLock { $0.lookupTimedOut(of: host) }
            let failure = Resolver.Failure(host: host, message: "the lookup has not been answered in time")
            caller.answer(fallback(after: failure, host, port), on: loop)
        }
    }

    /// Looks up a name in the background, so that its addresses are known if a later lookup fails. It does nothing if
    /// the name has been looked up within the given time.
    package func refresh(host: String, unlessAskedWithinMilliseconds milliseconds: Int64) {
        guard SocketAddress(host: host, port: 0) == nil,
            !known.withLock({ $0.wasAsked(for: host, withinMilliseconds: milliseconds, now: SystemClock.now()) })
        else { return }
        _ = lookUp(host, 0) { _ in }
    }

    /// Returns the address that `host` spells out, or else those from the name's last successful lookup.
    package func knownAddresses(of host: String) -> [SocketAddress] {
        SocketAddress(host: host, port: 0).map { [$0] } ?? known.withLock { $0.addresses(of: host) }
    }

    /// Starts a lookup whose result is remembered, however late it arrives. Returns when to stop waiting for it.
    private func lookUp(
        _ host: String, _ port: UInt16,
        completion: @escaping @Sendable (Result<[SocketAddress], Resolver.Failure>) -> Void
    ) -> Instant? {
        let start = SystemClock.now()
        let deadline = known.withLock { $0.beginLookup(of: host, now: start) }
        lookup(host, port) { [self] result in
            // The completion handler receives the failure.
            let (addresses, elapsed) = ((try? result.get()) ?? [], SystemClock.now().milliseconds(since: start))
            known.withLock { known in
                known.lookupEnded(of: host, with: addresses, afterMilliseconds: elapsed)
                if case .failure(let failure) = result, failure.isUnknownName { known.forget(host) }
            }
            completion(result)
        }
        return deadline
    }

    private func fallback(after failure: Resolver.Failure, _ host: String, _ port: UInt16) -> Answer {
        Answer(addresses: known.withLock { $0.addresses(of: host) }.map { $0.with(port: port) }, failure: failure)
    }

    /// Passes on the first answer, whether it comes from the lookup or from the timer.
    private final class Caller {
        var timer: TimerToken?
        private var completion: ((Answer) -> Void)?

        init(_ completion: @escaping (Answer) -> Void) { self.completion = completion }

        func answer(_ answer: Answer, on loop: EventLoop) {
            if let timer = timer.take() { loop.cancel(timer) }
            completion.take()?(answer)
        }
    }
}
