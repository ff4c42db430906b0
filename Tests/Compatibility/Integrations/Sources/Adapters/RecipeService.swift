// swift-format-ignore-file: AllPublicDeclarationsHaveDocumentation
import Logging
import Recipes
import ServiceLifecycle

nonisolated extension Logger: @retroactive ClientInstruments {
    public func happened(_ news: ClientEvent) { log(level: .init(rawValue: news.level.rawValue) ?? .info, "\(news)") }
    public func happened(_ news: RecipeEvent) { log(level: .init(rawValue: news.level.rawValue) ?? .info, "\(news)") }
}
nonisolated extension EnsembleClient: @retroactive Service {
    public func run() async throws { try await run(until: gracefulShutdown) }
}
nonisolated struct RecipeService: Service {
    let call: @Sendable (_ end: @escaping @Sendable () async throws -> Void) async throws -> Void
    func run() async throws { try await call { try await gracefulShutdown() } }
}
