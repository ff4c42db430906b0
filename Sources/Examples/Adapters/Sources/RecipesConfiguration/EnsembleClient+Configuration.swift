// swift-configuration: servers and options of a client from a ConfigReader, for instance from environment variables.
import Configuration
import Recipes

nonisolated extension EnsembleClient {
    /// A client as configured. With `config.scoped(to: "conclave")` the variable `CONCLAVE_SERVERS` has the connect string.
    public convenience init(_ config: ConfigReader, instruments: (any ClientInstruments)? = nil) throws {
        var options = ZooKeeperClient.Options(config)
        options.instruments = instruments
        try self.init(connectingTo: config.requiredString(forKey: "servers"), options: options)
    }
}

nonisolated extension ZooKeeperClient.Options {
    /// What is not configured has its default. Times are in seconds.
    public init(_ config: ConfigReader) {
        self.init()
        sessionTimeout = config.int(forKey: "sessionTimeout", as: Duration.self, default: sessionTimeout)
        connectTimeout = config.int(forKey: "connectTimeout", as: Duration.self, default: connectTimeout)
        requestTimeout = config.int(forKey: "requestTimeout", as: Duration.self)
        if let user = config.string(forKey: "user"),
            let password = config.string(forKey: "password", isSecret: true)
        {
            credentials = [.digest(user: user, password: password)]
        }
    }
}
