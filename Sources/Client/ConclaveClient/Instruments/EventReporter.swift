import ConclaveCore
import ConclaveSystem

/// Sends a session's events to their destination: the user's instruments, or else the runtime's ``WarningLog``.
struct EventReporter: Sendable {
    /// The user's hooks for logging, metrics and tracing, or `nil` if there are none or they are silent.
    let instruments: (any ClientInstruments)?
    /// Delivers session events to the instruments.
    let dispatcher: EventDispatcher<ClientEvent>?
    /// The log for warnings, which is used only if the user has set no instruments.
    let log: WarningLog?
    /// Whether failed attempts to connect are expected at first, because the client starts before its own server.
    private let startsBeforeServer: Bool

    init(_ options: ZooKeeperClient.Options, on runtime: any ClientRuntime) {
        instruments = (options.instruments as? JoinedInstruments)?.isEmpty == true ? nil : options.instruments
        dispatcher = instruments.map { instruments in
            EventDispatcher(on: runtime.executor) { instruments.happened($0) }
        }
        log = options.instruments == nil ? runtime.warningLog : nil
        startsBeforeServer = options.isLocalServerServing != nil
    }

    /// Whether session events have a destination.
    var isListening: Bool { dispatcher != nil || log != nil }

    /// Reports a recipe's event synchronously. The event is built only if it has a destination.
    func tell(_ event: @autoclosure () -> RecipeEvent) {
        if let instruments { return instruments.happened(event()) }
        guard let log else { return }
        let event = event()
        log.write(event.level, topic: [event.kind.rawValue, event.recipe, event.path], event.description)
    }

    /// Writes a session event to the log.
    ///
    /// - Parameter foundNoServer: whether a new session has tried every server in vain. A failed attempt is then a
    ///   warning, so that a mistyped address shows long before the connect timeout.
    func warn(of event: ClientEvent, foundNoServer: Bool) {
        let isAlarming = event.kind == .attemptFailed && foundNoServer && !startsBeforeServer
        log?.write(isAlarming ? .warning : event.level, topic: [event.kind.rawValue, event.server], event.description)
    }
}
