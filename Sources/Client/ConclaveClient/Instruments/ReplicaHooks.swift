import ConclaveCore

/// Connects a client to the replica of an embedded ensemble in which it runs. The closures must not block, because the
/// client calls them on its event loop.
package struct ReplicaHooks: Sendable {
    package typealias Warn = @Sendable (EventLevel, _ message: String, _ isLoginRefused: Bool) -> Void

    /// Returns whether the replica is ready.
    package let isReady: @Sendable () -> Bool
    /// Receives `true` when a server has accepted the client, and `false` when a server has refused its login. It is
    /// called before any waiting call learns the outcome.
    let loginEnded: @Sendable (_ isAccepted: Bool) -> Void
    /// Receives the warnings and errors of the client and its recipes, which then do not go to standard error.
    let warn: Warn?

    package init(
        isReady: @escaping @Sendable () -> Bool, loginEnded: @escaping @Sendable (Bool) -> Void,
        warn: Warn?
    ) {
        (self.isReady, self.loginEnded, self.warn) = (isReady, loginEnded, warn)
    }

    func happened(_ event: ClientEvent) {
        switch event.kind {
        case .connected, .reconnected, .readOnly: loginEnded(true)
        case .authenticationFailed: loginEnded(false)
        default: break
        }
        guard event.level >= .warning else { return }
        warn?(event.level, "client: \(event)", event.kind == .authenticationFailed)
    }

    func happened(_ event: RecipeEvent) {
        if event.level >= .warning { warn?(event.level, "client: \(event)", false) }
    }
}
