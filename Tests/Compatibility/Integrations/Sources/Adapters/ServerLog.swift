// Copy this file, together with `ClientLog.swift`, if a server runs inside your process.
import ConclaveServer
import Logging
import Recipes

nonisolated extension Logger {
    /// The log of a server inside the process: `configuration.onEvent = logger.log`.
    func log(_ event: ServerEvent) {
        log(level: Level(event.level), "\(event)", metadata: ["event": "\(event.kind.rawValue)"])
    }
}
