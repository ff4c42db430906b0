public import ConclaveClient
public import ConclaveCore

extension WorkerSlots {
    /// The hold on one worker number from ``WorkerSlots``.
    ///
    /// The hold ends when you call ``release()``, when it is lost, or when its last reference is dropped, which
    /// releases it in the background.
    public final class Slot: Sendable {
        package let hold: Hold

        /// The worker number, counted from 0.
        public let number: Int

        init(number: Int, _ hold: Hold) {
            self.number = number
            self.hold = hold
        }

        deinit { hold.abandon() }

        /// A fencing token greater than the token of every earlier holder of any number at this path. Use it to
        /// distinguish the ids that different holders generate.
        public var token: FencingToken { hold.token }

        /// The path of the node that stands for the number.
        public var path: String { hold.path }

        /// The time until which no other worker can hold the number. Each reply that confirms the session extends it.
        ///
        /// It lies in the past once the number is lost or released.
        public var validUntil: ContinuousClock.Instant { hold.validUntil }

        /// Whether the number is held, as far as this client can know.
        public var isHeld: Bool { hold.isHeld }

        /// Why the hold was lost; `nil` while the number is held and after a release.
        public var loss: HoldLoss? { hold.loss }

        /// Waits until the hold ends, and returns why it was lost, or `nil` after a release. Throws if the waiting task
        /// is cancelled.
        public func lost() async throws(CancellationError) -> HoldLoss? { try await hold.waitForLoss() }

        /// Performs a transaction that takes effect only if the number is still held; see ``LockGrant/guarded(_:)``.
        @discardableResult
        public func guarded(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
            try await hold.guarded(operations)
        }

        /// Gives the number back. Does nothing if it was given back or lost before. Cost: one request.
        public func release() async { await hold.release() }
    }
}
