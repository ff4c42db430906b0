// swift-log: writes the events of clients and recipes to a Logger, with levels and metadata.
import Logging
import Recipes

/// The log of a client, set as `options.instruments`.
public nonisolated struct ClientLog: ClientInstruments {
    private let logger: Logger

    /// Creates instruments that write to `logger`.
    public init(logger: Logger) { self.logger = logger }

    /// Logs an event of the session.
    public func happened(_ event: ClientEvent) {
        var metadata: Logger.Metadata = ["event": "\(event.kind.rawValue)"]
        metadata["server"] = event.server.map { "\($0)" }
        metadata["session"] = event.session.map { "\($0)" }
        logger.log(level: .init(rawValue: event.level.rawValue) ?? .info, "\(event)", metadata: metadata)
    }

    /// Logs an event of a recipe.
    public func happened(_ event: RecipeEvent) {
        var metadata: Logger.Metadata = [
            "event": "\(event.kind.rawValue)", "recipe": "\(event.recipe)", "path": "\(event.path)",
        ]
        metadata["token"] = event.token.map { "\($0)" }
        logger.log(level: .init(rawValue: event.level.rawValue) ?? .info, "\(event)", metadata: metadata)
    }
}
