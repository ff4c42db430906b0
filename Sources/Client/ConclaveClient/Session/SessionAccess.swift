import ConclaveCore

/// What it takes, beside its ticket, to reach a session from another client.
package struct SessionAccess: Sendable {
    package let servers: String
    /// Only the timeouts, the credentials and TLS differ from the defaults.
    package let options: ZooKeeperClient.Options

    package init(servers: String, options: ZooKeeperClient.Options) {
        self.servers = servers
        self.options = ZooKeeperClient.Options(
            tls: options.tls, sessionTimeout: options.sessionTimeout, connectTimeout: options.connectTimeout,
            credentials: options.credentials)
    }

    /// Closes a session whose client is dead. For recipes that is the same as an expiry: nothing is released, so lock delays apply.
    ///
    /// Tries once, for at most the connect timeout and the three seconds of a close.
    package func end(_ ticket: SessionTicket) async {
        var options = options
        options.resume = ticket
        // Whatever fails, the session has ended already or ends by its timeout.
        try? await ZooKeeperClient.connect(to: servers, options: options).close()
    }
}
