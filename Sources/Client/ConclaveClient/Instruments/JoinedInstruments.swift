public import ConclaveCore
import Synchronization

/// Several instruments as one, for ``ZooKeeperClient/Options/instruments``: a log, metrics and traces.
///
/// ```swift
/// let options = ZooKeeperClient.Options(instruments: JoinedInstruments(Log(), Metrics(), Traces()))
/// ```
///
/// The first one is the outermost: it hears of everything first, its span is the parent of the others', and it hears last
/// that a call or a step has ended.
public struct JoinedInstruments: ClientInstruments {
    private let parts: [any ClientInstruments]

    /// Joins instruments; without any, nobody hears.
    public init(_ parts: any ClientInstruments...) { self.parts = parts }

    /// Tells each of them, in order.
    public func happened(_ event: ClientEvent) {
        for part in parts { part.happened(event) }
    }

    /// Tells each of them, in order, and of the end in reverse order.
    public func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
        let ends = parts.compactMap { $0.began(call) }
        guard !ends.isEmpty else { return nil }
        return { error in
            for end in ends.reversed() { end(error) }
        }
    }

    /// Tells each of them, in order.
    public func happened(_ event: RecipeEvent) {
        for part in parts { part.happened(event) }
    }

    /// Runs the step within the last of them, that within the one before it, and so on.
    public func within(_ step: RecipeStep, _ body: @Sendable () async -> (any Error)?) async {
        await Self.run(step, within: parts[...], body)
    }

    private static func run(
        _ step: RecipeStep, within parts: ArraySlice<any ClientInstruments>,
        _ body: @Sendable () async -> (any Error)?
    ) async {
        guard let first = parts.first else {
            _ = await body()
            return
        }
        await first.within(step) {
            // Those further in do not say how the step ended, so it is noted on its way out.
            let failure = Mutex<(any Error)?>(nil)
            await run(step, within: parts.dropFirst()) {
                let error = await body()
                failure.withLock { $0 = error }
                return error
            }
            return failure.withLock { $0 }
        }
    }
}
