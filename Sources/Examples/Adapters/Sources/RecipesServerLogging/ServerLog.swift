// swift-log: writes the events of a server inside your process to a Logger.
import ConclaveServer
import Logging
import Recipes

nonisolated extension Logger {
    /// The log of a server inside the process: `configuration.onEvent = logger.log`.
    public func log(_ event: ServerEvent) {
        let level = Level(rawValue: event.level.rawValue) ?? .info
        log(level: level, "\(event)", metadata: ["event": "\(event.kind.rawValue)"])
    }
}
