import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Synchronization

/// The future result of one request in a ``Pipeline``. The caller is free to ignore it.
package struct Pending<Value>: Sendable {
    private let call: PipelinedCall
    private let decode: @Sendable (SessionDriver, RequestOutcome) throws(ZooKeeperError) -> Value

    init(
        _ call: PipelinedCall,
        _ decode: @escaping @Sendable (SessionDriver, RequestOutcome) throws(ZooKeeperError) -> Value
    ) {
        self.call = call
        self.decode = decode
    }

    /// Waits for the result. Call this only after sending the pipeline. Cancelling the task cancels all unanswered
    /// requests of the pipeline, although requests that were sent may still take effect.
    package func value() async throws(ZooKeeperError) -> Value {
        // The wait throws only if the task is cancelled.
        if (try? await call.outcome.wait()) == nil { call.cancelPipeline() }
        let outcome = await call.outcome.outcome()
        if let observer = ClientStep.observer, call.isFirstObservation() { await observer("answer \(call.step)") }
        do {
            let value = try decode(call.driver, outcome)
            call.end(nil)
            return value
        } catch {
            call.end(error)
            throw error
        }
    }

    /// Works like ``value()``, but returns `nil` if the node does not exist.
    package func valueIfPresent() async throws(ZooKeeperError) -> Value? {
        do {
            return try await value()
        } catch let error where error.code == .noNode {
            return nil
        }
    }

    /// Waits for the result and returns whether the request succeeded. If the task is cancelled first, this returns
    /// `false` without cancelling the request.
    package func succeeds() async -> Bool {
        guard await arrives() else { return false }
        // The error can be discarded here, because a caller that needs the reason gets it from `value()`.
        return (try? await value()) != nil
    }

    /// Waits until the result is known. If the task is cancelled first, this returns `false` without cancelling the
    /// request, so that another task can still read the result.
    package func arrives() async -> Bool {
        // The wait throws only if the task is cancelled.
        (try? await call.outcome.wait()) != nil
    }

    /// Whether the request has already failed without a reply, for example because the connection was lost.
    package var hasFailed: Bool { if case .failed? = call.outcome.value { true } else { false } }

    /// The server's error code if it has already rejected the request, otherwise `nil`.
    package var refusal: ZooKeeperError.Code? {
        if case .refused(let code)? = call.outcome.value { code } else { nil }
    }
}

/// One request of a pipeline, from its submission to its outcome.
final class PipelinedCall: Sendable {
    private struct State {
        var id: RequestID?
        var pipeline: [RequestID] = []
        var watch: Watch?
        var ended: (@Sendable (ZooKeeperError?) -> Void)?
        var hasBeenObserved = false
    }

    let driver: SessionDriver
    let outcome = OneShot<RequestOutcome>()
    private let attempted: String
    private let path: String?
    private let state = Mutex(State())

    init(_ driver: SessionDriver, _ attempted: String, _ path: String?) {
        self.driver = driver
        self.attempted = attempted
        self.path = path
    }

    deinit {
        let (id, arms, isInstrumented) = state.withLock { ($0.id, $0.watch != nil, $0.ended != nil) }
        // Cancel the request before its watch is released, or the reply would register a watcher with no owner.
        if arms, let id, outcome.value == nil { driver.cancel([id]) }
        guard isInstrumented else { return }
        let abandoned = RequestFailure(.cancelled, wasSent: true, reason: "the caller did not wait for the reply")
        end(driver.error(outcome.value ?? .failed(abandoned), attempted, path) { _ in nil })
    }

    /// The operation and path, as reported to the test hook ``ClientStep/observer``.
    var step: String { "\(attempted) \(path ?? "")" }

    func keep(_ watch: Watch) { state.withLock { $0.watch = watch } }

    func submitted(as id: RequestID, among pipeline: [RequestID]) {
        state.withLock { ($0.id, $0.pipeline) = (id, pipeline) }
    }

    func cancelPipeline() { driver.cancel(state.withLock { $0.pipeline }) }

    func isFirstObservation() -> Bool { !state.withLock { exchange(&$0.hasBeenObserved, with: true) } }

    func begin(reportingTo instruments: any ClientInstruments) {
        let ended = instruments.began(ClientCall(attempted, path: path))
        state.withLock { $0.ended = ended }
    }

    /// Reports the end of the call to the instruments. Later calls have no effect.
    func end(_ error: ZooKeeperError?) { state.withLock { $0.ended.take() }?(error) }
}
