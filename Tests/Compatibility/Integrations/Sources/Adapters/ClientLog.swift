// swift-log: writes what clients, recipes and servers tell of themselves to a Logger, with levels and metadata.
import Logging
import Recipes

/// The log of a client, set as `options.instruments`.
nonisolated struct ClientLog: ClientInstruments {
    let logger: Logger

    func happened(_ event: ClientEvent) {
        var metadata: Logger.Metadata = ["event": "\(event.kind.rawValue)"]
        metadata["server"] = event.server.map { "\($0)" }
        metadata["session"] = event.session.map { "\($0)" }
        logger.log(level: Logger.Level(event.level), "\(event)", metadata: metadata)
    }

    func happened(_ event: RecipeEvent) {
        var metadata: Logger.Metadata = [
            "event": "\(event.kind.rawValue)", "recipe": "\(event.recipe)", "path": "\(event.path)",
        ]
        metadata["token"] = event.token.map { "\($0)" }
        logger.log(level: Logger.Level(event.level), "\(event)", metadata: metadata)
    }
}

nonisolated extension Logger.Level {
    init(_ level: EventLevel) { self = Self(rawValue: level.rawValue) ?? .info }
}
