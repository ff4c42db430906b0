import Recipes
import Synchronization

/// One recipe as the soak uses it.
struct SoakRecipe: Sendable {
    /// One client's view of the recipe. All clients share the path, and each has a name of its own.
    struct Place: Sendable {
        let client: EnsembleClient
        let path: String
        let name: String
    }

    struct Call: Sendable {
        /// No other call has this number.
        let number: Int
        let timeout: Duration?
    }

    typealias Body = @Sendable (Call) async throws -> Void

    /// Keeps the recipe's objects alive between calls. A queue, for example, keeps nodes for as long as it lives.
    final class Handle: Sendable {
        /// A `Mutex` that holds a closure directly wraps it in another closure at every access, and so grows.
        private struct State {
            var body: Body?
        }

        let place: Place
        private let state: Mutex<State>

        init(_ place: Place, _ body: @escaping Body) {
            self.place = place
            state = Mutex(State(body: body))
        }

        func perform(_ call: Call) async throws {
            guard let body = state.withLock({ $0.body }) else { throw LoadError("the soak has stopped") }
            try await body(call)
        }

        func release() { state.withLock { $0.body = nil } }
    }

    let name: String
    /// The most nodes that the recipe's lasting state needs, including the node at its path.
    var stateNodes = 0
    /// Whether that state includes ephemeral nodes, which last until their sessions end.
    var hasSessionState = false
    /// Creates the recipe's objects, and returns the code of one call.
    let calls: @Sendable (Place) -> Body
    /// The part that runs for as long as a service lives, such as a subscription.
    var service: (@Sendable (Place) async throws -> Void)?
    /// Removes what the calls leave by design, such as the item of a put whose take was cancelled.
    var tidyUp: @Sendable (Place) async throws -> Void = { _ in }

    func handle(at place: Place) -> Handle { Handle(place, calls(place)) }

    /// Runs the long-running part, if there is one, and restarts it whenever it ends.
    func startService(at place: Place) -> Task<Void, Never>? {
        guard let service else { return nil }
        return Task {
            while !Task.isCancelled {
                // A service may end with its session, and the sleep throws only if the task is cancelled.
                try? await service(place)
                try? await Task.sleep(for: .milliseconds(10))
            }
        }
    }
}
