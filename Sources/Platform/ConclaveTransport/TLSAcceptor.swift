import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS

/// Schedules the TLS handshakes of accepted connections, so that they do not starve established connections on the same
/// event loop.
///
/// ```
/// silent ─ first byte ─▶ waiting ─ a place is free ─▶ under way ─▶ completion
/// ```
///
/// A handshake step costs about a millisecond, so each turn of the loop runs only a few. Only running handshakes use
/// memory, and their number is limited. At that limit, the oldest is evicted after its grace period, so stalled peers
/// cannot lock other peers out.
package final class TLSAcceptor {
    package struct Options: Sendable {
        /// The timeout for the first byte. The same timeout applies again to the handshake itself.
        package var timeoutMilliseconds = Int64(Limits.handshakeTime.value) * 1000
        package var places = Limits.handshakes.value
        /// How long a running handshake is safe from eviction while other connections are waiting.
        package var graceMilliseconds: Int64 = 2_000
        /// Whether a connect request without TLS is answered with a TLS alert, from which Conclave's client learns that
        /// the port requires TLS.
        package var alertsPlainClients: Bool

        package init(alertsPlainClients: Bool = false) { self.alertsPlainClients = alertsPlainClients }
    }

    private static let stepsPerTurn = 8
    /// The minimum time between two evictions. During a burst of connections, legitimate clients are slow too. Evicting
    /// them all would make them reconnect and add to the load.
    private static let evictionGapMilliseconds: Int64 = 50

    private let loop: EventLoop
    private let options: Options
    private var serial = 0
    private var all: [Int: TLSHandshake] = [:]
    /// The running handshakes by serial number, each with the time at which it was admitted.
    private var running: [Int: Instant] = [:]
    private var waiting = RingBuffer<Int>()
    /// The running handshakes that are ready for their next step.
    private var due = RingBuffer<Int>()
    private var nextEviction = Instant.start
    private var isTurnEndScheduled = false
    private var timer: TimerToken?
    /// The number of handshakes evicted because the limit on concurrent handshakes was reached.
    package private(set) var evictions = 0
    /// Whether new handshakes wait, because the loop has more urgent work. Those under way go on.
    package var isPaused = false { didSet { if oldValue, !isPaused { scheduleTurnEnd() } } }

    package init(loop: EventLoop, options: Options = Options()) {
        self.loop = loop
        self.options = options
    }

    /// The number of accepted connections whose handshake has not finished.
    package var count: Int { all.count }

    /// Takes ownership of an accepted socket and schedules its handshake.
    ///
    /// - Parameter allowsPlain: whether a connection that does not start with TLS is passed to `completion` with its
    ///   input unread, instead of being rejected.
    package func accept(
        _ socket: Socket, _ context: TLSContext, allowsPlain: Bool,
        _ completion: @escaping (TLSHandshake.Outcome) -> Void
    ) {
        serial += 1
        let number = serial
        let handshake = TLSHandshake(loop, socket, context, .accepting, options.timeoutMilliseconds) { [self] in
            (all[number], running[number]) = (nil, nil)
            scheduleTurnEnd()
            completion($0)
        }
        (handshake.allowsPlain, handshake.alertsPlainClients) = (allowsPlain, options.alertsPlainClients)
        handshake.scheduleStep = { [self] in
            if $0.hasBegun { due.append(number) } else { waiting.append(number) }
            scheduleTurnEnd()
        }
        all[number] = handshake
    }

    /// Closes the oldest connection whose handshake has not started, or the oldest connection if all have started.
    package func makeRoom() {
        guard let oldest = all.keys.filter({ running[$0] == nil }).min() ?? all.keys.min() else { return }
        all[oldest]?.fail(Self.tooSlow)
    }

    /// Closes all pending connections without calling their completions.
    package func close() {
        for handshake in all.values { handshake.cancel() }
        (all, running) = ([:], [:])
    }

    private static let tooSlow = SecurityError("the TLS handshake stalled while others waited")

    private func scheduleTurnEnd() {
        guard !isTurnEndScheduled, !due.isEmpty || !waiting.isEmpty && !isPaused else { return }
        isTurnEndScheduled = true
        loop.atTurnEnd(self)
    }

    private func admit() -> Int? {
        while let first = waiting.first, all[first] == nil { _ = waiting.popFirst() }
        guard !waiting.isEmpty, !isPaused else { return nil }
        if running.count >= options.places, let oldest = running.min(by: { $0.value < $1.value }) {
            let end = max(nextEviction, oldest.value.advanced(byMilliseconds: options.graceMilliseconds))
            guard end <= loop.now else {
                if let timer { loop.cancel(timer) }
                timer = loop.schedule(at: end) { [weak self] in
                    self?.timer = nil
                    self?.scheduleTurnEnd()
                }
                return nil
            }
            nextEviction = loop.now.advanced(byMilliseconds: Self.evictionGapMilliseconds)
            evictions += 1
            all[oldest.key]?.fail(Self.tooSlow)
        }
        guard let next = waiting.popFirst() else { return nil }
        running[next] = loop.now
        return next
    }
}

extension TLSAcceptor: TurnEndHandler {
    func turnEnded() {
        isTurnEndScheduled = false
        for step in 0..<Self.stepsPerTurn {
            // Running handshakes have priority, except in the first step of each turn. Otherwise peers that trickle
            // bytes could keep new connections waiting for ever.
            guard let next = (step == 0 ? admit() : nil) ?? due.popFirst() ?? admit() else { return }
            all[next]?.step()
        }
        scheduleTurnEnd()
    }
}
