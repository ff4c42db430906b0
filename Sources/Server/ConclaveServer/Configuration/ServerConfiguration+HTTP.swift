import ConclaveAdmin

extension ServerConfiguration {
    /// The HTTP port for the console, metrics and Apache's admin commands; 0 picks a free one. Default (`nil`): none.
    ///
    /// It is on 127.0.0.1 unless a configuration file names another address. Key `admin.serverPort`.
    public var adminPort: Int? {
        get { http.isEnabled ?? http.isNamed ? http.adminPort : nil }
        set { (http.isEnabled, http.adminPort) = (newValue != nil, newValue ?? http.adminPort) }
    }

    /// The HTTP port that serves only `/metrics`, for Prometheus; 0 picks a free one. Default (`nil`): none.
    ///
    /// It is on 127.0.0.1 unless a configuration file names another address. Key `metricsProvider.httpPort`.
    public var metricsPort: Int? {
        get { http.exportsMetrics ? http.metricsPort : nil }
        set { (http.exportsMetrics, http.metricsPort) = (newValue != nil, newValue ?? http.metricsPort) }
    }
}

extension ZooKeeperServer {
    /// The admin port; `nil` if none is configured, or if it could not be opened: ``startWarnings`` says why.
    public var adminPort: Int? { configuration.http.opened.admin }

    /// The port for Prometheus; `nil` if none is configured, or if it could not be opened: ``startWarnings`` says why.
    public var metricsPort: Int? { configuration.http.opened.metrics }
}
