// swift-configuration: servers and options of a client from a ConfigReader, for instance from environment variables.
import Configuration
import Recipes

nonisolated extension EnsembleClient {
    /// A client as configured. With `config.scoped(to: "conclave")` the variable `CONCLAVE_SERVERS` has the connect string.
    public convenience init(_ config: ConfigReader, instruments: (any ClientInstruments)? = nil) throws {
        var options = try ZooKeeperClient.Options(config)
        options.instruments = instruments
        try self.init(connectingTo: config.requiredString(forKey: "servers"), options: options)
    }
}

nonisolated extension ZooKeeperClient.Options {
    /// Reads the keys `user`, `password`, `sessionTimeout`, `connectTimeout` and `requestTimeout`.
    ///
    /// - Throws: if a time is no whole number of seconds, or if only one of the user and the password is set. The
    ///   client would otherwise connect without a login, and create nodes that everybody may read.
    public init(_ config: ConfigReader) throws {
        self.init()
        func time(_ key: ConfigKey) throws -> Duration? {
            if let time = config.int(forKey: key, as: Duration.self) { return time }
            // A value of another type reads as a missing one, unless it is required.
            guard config.string(forKey: key) != nil || config.double(forKey: key) != nil else { return nil }
            return try config.requiredInt(forKey: key, as: Duration.self)
        }
        sessionTimeout = try time("sessionTimeout") ?? sessionTimeout
        connectTimeout = try time("connectTimeout") ?? connectTimeout
        requestTimeout = try time("requestTimeout")
        if config.string(forKey: "user") != nil || config.string(forKey: "password", isSecret: true) != nil {
            let user = try config.requiredString(forKey: "user")
            credentials = [.digest(user: user, password: try config.requiredString(forKey: "password", isSecret: true))]
        }
    }
}
