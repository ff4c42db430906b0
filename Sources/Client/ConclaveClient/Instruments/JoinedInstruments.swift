public import ConclaveCore
import Synchronization

/// Combines several instruments, such as a log, metrics and traces, into one value for
/// ``ZooKeeperClient/Options/instruments``.
///
/// ```swift
/// let options = ZooKeeperClient.Options(instruments: JoinedInstruments(Log(), Metrics(), Traces()))
/// ```
///
/// The first instrument is the outermost. It receives events first, its span is the parent of the other spans, and it
/// is the last to learn that a call or step has ended.
public struct JoinedInstruments: ClientInstruments {
    private let parts: [any ClientInstruments]

    /// Combines the given instruments. With an empty list, all events are discarded.
    public init(_ parts: any ClientInstruments...) { self.parts = parts }

    var isEmpty: Bool { parts.isEmpty }

    /// Forwards the event to each instrument in order.
    public func happened(_ event: ClientEvent) {
        for part in parts { part.happened(event) }
    }

    /// Reports the start of the call to each instrument in order, and its end in reverse order.
    public func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
        let ends = parts.compactMap { $0.began(call) }
        guard !ends.isEmpty else { return nil }
        return { error in
            for end in ends.reversed() { end(error) }
        }
    }

    /// Forwards the event to each instrument in order.
    public func happened(_ event: RecipeEvent) {
        for part in parts { part.happened(event) }
    }

    /// Runs the step nested inside all instruments, with the first instrument outermost.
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
            // `within` returns nothing, so capture the step's error here in order to pass it to the outer instrument.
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

extension ClientInstruments where Self == JoinedInstruments {
    /// Instruments that discard all events at no cost. They turn off the warnings that a client without instruments
    /// prints to standard error: `ZooKeeperClient.Options(instruments: .silent)`.
    public static var silent: JoinedInstruments { JoinedInstruments() }
}
