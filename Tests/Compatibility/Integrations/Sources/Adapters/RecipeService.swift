// swift-service-lifecycle: any call that takes `until:` as a service of a ServiceGroup.
import ServiceLifecycle

/// A graceful shutdown lets the present item, run or term come to its end.
///
/// ```swift
/// RecipeService { end in try await orders.consume(until: end) { try await ship($0.item) } }
/// ```
struct RecipeService: Service {
    let call: @Sendable (_ end: @escaping @Sendable () async throws -> Void) async throws -> Void

    func run() async throws { try await call { try await gracefulShutdown() } }
}
