import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS

/// Shares a loop between the handshakes of accepted connections and those who are connected already.
///
/// ```
/// silent ─ first byte ─▶ waiting ─ a place is free ─▶ under way ─▶ completion
/// ```
///
/// A step costs about a millisecond, so a turn has few. Only a handshake that is under way costs memory. If all places are
/// taken, the oldest one makes room once it has had its time: peers that stall cannot keep others out.
package final class TLSAcceptor {
    package struct Options: Sendable {
        /// For the first byte, and again for the handshake.
        package var timeoutMilliseconds = Int64(Limits.handshakeTime.value) * 1000
        package var places = Limits.handshakes.value
        /// How long a handshake keeps its place although others wait.
        package var graceMilliseconds: Int64 = 2_000
        /// Whether a connect request without TLS is answered by an alert, from which our client learns what it lacks.
        package var alertsPlainClients: Bool

        package init(alertsPlainClients: Bool = false) { self.alertsPlainClients = alertsPlainClients }
    }

    private static let stepsPerTurn = 8
    /// Between two handshakes that lose their places. In a rush the clients are slow too: if all of them were ended, all would
    /// come again and be slower still.
    private static let evictionGapMilliseconds: Int64 = 50

    private let loop: EventLoop
    private let options: Options
    private var serial = 0
    private var all: [Int: TLSHandshake] = [:]
    /// When each got its place.
    private var underWay: [Int: Instant] = [:]
    private var waiting = RingBuffer<Int>()
    /// Under way, with something to do.
    private var due = RingBuffer<Int>()
    private var nextEviction = Instant.start
    private var isEnrolled = false
    private var timer: TimerToken?
    /// Handshakes that were ended because all places were taken.
    package private(set) var evictions = 0

    package init(loop: EventLoop, options: Options = Options()) {
        self.loop = loop
        self.options = options
    }

    /// Connections that have been accepted and not handed on.
    package var count: Int { all.count }

    /// Takes over a socket.
    ///
    /// - Parameter allowsPlain: whether a peer that begins with something else is handed on, with nothing read.
    package func accept(
        _ socket: Socket, _ context: TLSContext, allowsPlain: Bool,
        _ completion: @escaping (TLSHandshake.Outcome) -> Void
    ) {
        serial += 1
        let number = serial
        let handshake = TLSHandshake(loop, socket, context, .accepting, options.timeoutMilliseconds) { [self] in
            (all[number], underWay[number]) = (nil, nil)
            enroll()
            completion($0)
        }
        (handshake.allowsPlain, handshake.alertsPlainClients) = (allowsPlain, options.alertsPlainClients)
        handshake.pace = { [self] in
            if $0.hasBegun { due.append(number) } else { waiting.append(number) }
            enroll()
        }
        all[number] = handshake
    }

    /// Ends the connection that has been here longest; one whose handshake has not begun, if there is one.
    package func makeRoom() {
        guard let oldest = all.keys.filter({ underWay[$0] == nil }).min() ?? all.keys.min() else { return }
        all[oldest]?.fail(Self.tooSlow)
    }

    /// Closes all; their completions are not called.
    package func close() {
        for handshake in all.values { handshake.cancel() }
        (all, underWay) = ([:], [:])
    }

    private static let tooSlow = SecurityError("the TLS handshake stalled while others waited")

    private func enroll() {
        guard !isEnrolled, !due.isEmpty || !waiting.isEmpty else { return }
        isEnrolled = true
        loop.atTurnEnd(self)
    }

    private func admit() -> Int? {
        while let first = waiting.first, all[first] == nil { _ = waiting.popFirst() }
        guard !waiting.isEmpty else { return nil }
        if underWay.count >= options.places, let oldest = underWay.min(by: { $0.value < $1.value }) {
            let end = max(nextEviction, oldest.value.advanced(byMilliseconds: options.graceMilliseconds))
            guard end <= loop.now else {
                if let timer { loop.cancel(timer) }
                timer = loop.schedule(at: end) { [weak self] in
                    self?.timer = nil
                    self?.enroll()
                }
                return nil
            }
            nextEviction = loop.now.advanced(byMilliseconds: Self.evictionGapMilliseconds)
            evictions += 1
            all[oldest.key]?.fail(Self.tooSlow)
        }
        guard let next = waiting.popFirst() else { return nil }
        underWay[next] = loop.now
        return next
    }
}

extension TLSAcceptor: TurnEndHandler {
    func turnEnded() {
        isEnrolled = false
        for step in 0..<Self.stepsPerTurn {
            // Those under way come first, but for one step: peers that drip bytes must not keep new ones waiting.
            guard let next = (step == 0 ? admit() : nil) ?? due.popFirst() ?? admit() else { return }
            all[next]?.step()
        }
        enroll()
    }
}
