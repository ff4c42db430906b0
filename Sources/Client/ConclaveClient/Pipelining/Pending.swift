import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Synchronization

/// The answer to a request of a ``Pipeline``. Nobody has to ask for it.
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

    /// Waits for it, after the pipeline was sent. Cancellation ends all requests of the pipeline that have no answer yet; those
    /// that were sent may still take effect.
    package func value() async throws(ZooKeeperError) -> Value {
        // Throws only when cancelled.
        if (try? await call.outcome.wait()) == nil { call.cancelPipeline() }
        let outcome = await call.outcome.outcome()
        if let observer = ClientStep.observer, call.isFirstLook() { await observer("answer \(call.step)") }
        do {
            let value = try decode(call.driver, outcome)
            call.end(nil)
            return value
        } catch {
            call.end(error)
            throw error
        }
    }

    /// The same; `nil` if there is no such node.
    package func valueIfPresent() async throws(ZooKeeperError) -> Value? {
        do {
            return try await value()
        } catch let error where error.code == .noNode {
            return nil
        }
    }

    /// Waits for it, and returns whether it is a success. If the task is cancelled first it is none, and the request goes on.
    package func succeeds() async -> Bool {
        // Both tell their reason to whoever asks for the value.
        guard (try? await call.outcome.wait()) != nil else { return false }
        return (try? await value()) != nil
    }

    /// Whether it is known by now that no answer will come.
    package var hasFailed: Bool { if case .failed? = call.outcome.value { true } else { false } }

    /// Why the server has refused it, if it has by now.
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
        var hasBeenLookedAt = false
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
        let (id, arms, isTold) = state.withLock { ($0.id, $0.watch != nil, $0.ended != nil) }
        // Before the watch goes: the answer would arm it for nobody.
        if arms, let id, outcome.value == nil { driver.cancel([id]) }
        guard isTold else { return }
        let unheard = RequestFailure(.cancelled, wasSent: true, reason: "nobody has waited for the answer")
        end(driver.error(outcome.value ?? .failed(unheard), attempted, path) { _ in nil })
    }

    /// See ``ClientStep``.
    var step: String { "\(attempted) \(path ?? "")" }

    func keep(_ watch: Watch) { state.withLock { $0.watch = watch } }

    func submitted(as id: RequestID, among pipeline: [RequestID]) {
        state.withLock { ($0.id, $0.pipeline) = (id, pipeline) }
    }

    func cancelPipeline() { driver.cancel(state.withLock { $0.pipeline }) }

    func isFirstLook() -> Bool { !state.withLock { exchange(&$0.hasBeenLookedAt, with: true) } }

    func begin(telling instruments: any ClientInstruments) {
        let ended = instruments.began(ClientCall(attempted, path: path))
        state.withLock { $0.ended = ended }
    }

    /// Tells the instruments, once.
    func end(_ error: ZooKeeperError?) { state.withLock { $0.ended.take() }?(error) }
}
