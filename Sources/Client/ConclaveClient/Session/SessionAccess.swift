import ConclaveCore

/// The servers and options that another client needs, in addition to a session's ticket, to connect to that session.
package struct SessionAccess: Sendable {
    package let servers: String
    /// The original client's timeouts, credentials and TLS settings. The other client is silent, because it is normal
    /// for it to find that the session has ended.
    package let options: ZooKeeperClient.Options

    package init(servers: String, options: ZooKeeperClient.Options) {
        self.servers = servers
        self.options = ZooKeeperClient.Options(
            tls: options.tls, sessionTimeout: options.sessionTimeout, connectTimeout: options.connectTimeout,
            credentials: options.credentials, instruments: .silent)
    }

    /// Closes the session of a dead client. Recipes treat this like an expiry: locks are not released cleanly, so lock
    /// delays apply.
    ///
    /// This makes one attempt, which takes at most the connect timeout plus three seconds for closing.
    ///
    /// - Parameter runtime: a custom runtime, such as a simulator's.
    package func end(_ ticket: SessionTicket, on runtime: (any ClientRuntime)? = nil) async {
        var options = options
        options.resume = ticket
        // Errors can be ignored, because the session has then either ended already or will time out.
        try? await ZooKeeperClient.connect(to: servers, options: options, on: runtime ?? SystemRuntime()).close()
    }
}
