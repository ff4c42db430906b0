import ConclaveCore
import ConclaveSystem

/// Sends a session's events to their destination: the user's instruments, or else the runtime's ``WarningLog``. In an
/// embedded replica, the replica's listener also gets the warnings, and takes the place of that log.
struct EventReporter: Sendable {
    /// The user's hooks for logging, metrics and tracing, or `nil` if there are none or they are silent.
    let instruments: (any ClientInstruments)?
    /// Delivers session events to the instruments.
    let dispatcher: EventDispatcher<ClientEvent>?
    /// The log for warnings, which is used only if the user has set no instruments.
    let log: WarningLog?
    private let replica: ReplicaHooks?

    init(_ options: ZooKeeperClient.Options, on runtime: any ClientRuntime) {
        instruments = (options.instruments as? JoinedInstruments)?.isEmpty == true ? nil : options.instruments
        dispatcher = instruments.map { instruments in
            EventDispatcher(on: runtime.executor) { instruments.happened($0) }
        }
        log = options.instruments == nil && options.replica?.warn == nil ? runtime.warningLog : nil
        replica = options.replica
    }

    /// Whether session events have a destination.
    var isListening: Bool { dispatcher != nil || needsWarnCalls }
    /// Whether ``warn(of:foundNoServer:)`` must get the session events.
    var needsWarnCalls: Bool { log != nil || replica != nil }
    /// Whether the warnings of recipes have a destination.
    var hearsWarnings: Bool { instruments != nil || log != nil || replica?.warn != nil }

    /// Reports a recipe's event synchronously. The event is built only if it has a destination.
    func tell(_ event: @autoclosure () -> RecipeEvent) {
        guard hearsWarnings else { return }
        let event = event()
        instruments?.happened(event)
        replica?.happened(event)
        log?.write(event.level, topic: [event.kind.rawValue, event.recipe, event.path], event.description)
    }

    /// Writes a session event to the log, and passes it to the embedded replica.
    ///
    /// - Parameter foundNoServer: whether a new session has tried every server in vain. A failed attempt is then a
    ///   warning, so that a mistyped address shows long before the connect timeout. A replica expects such failures
    ///   while its ensemble starts, and explains them itself.
    func warn(of event: ClientEvent, foundNoServer: Bool) {
        replica?.happened(event)
        let isAlarming = event.kind == .attemptFailed && foundNoServer && replica == nil
        log?.write(isAlarming ? .warning : event.level, topic: [event.kind.rawValue, event.server], event.description)
    }
}
