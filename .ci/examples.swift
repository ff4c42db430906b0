// What the examples of the manual use without saying what it is. `.ci/manual` compiles them together with this file.
import Recipes

nonisolated struct Store: Sendable {
    func read(fencingToken: FencingToken) async throws -> Int { 0 }
    func write(_ order: Int, fencingToken: FencingToken) async throws {}
    func reserve(_ pieces: Int, for id: String) async throws {}
    func ship(_ id: String) async throws {}
    func release(_ id: String) async throws {}
    func dueCharges() async throws -> [(Int, String)] { [] }
    func markQueued(_ customer: Int, _ month: String, fencingToken: FencingToken) async throws {}
    func chargeOnce(_ customer: Int, _ month: String) async throws {}
}
nonisolated struct Database: Sendable {
    func execute(_ statement: String, _ values: [String: Int64]) async throws -> Int { 1 }
    func integer(_ query: String, _ values: [String: Int64]) async throws -> Int64 { 0 }
}
/// Stands in for the `Application` of Vapor 4.122.
nonisolated struct Application: Sendable {
    struct Running: Sendable {
        /// Completes at SIGTERM or SIGINT.
        let onStop: Future
    }
    /// Stands in for `EventLoopFuture`, whose `get()` is left out because a cancellation does not end it.
    struct Future: Sendable {
        func whenComplete(_ callback: @escaping @Sendable (Result<Void, any Error>) -> Void) {}
    }

    /// Only the command `serve` sets this, once the server listens. It stays `nil` after `migrate` or `routes`.
    var running: Running?

    /// Boots the application, and then runs the command that the arguments name, which is `serve` by default.
    func startup() async throws {}
    /// Must be called once, even if `startup()` has thrown.
    func asyncShutdown() async throws {}
}
nonisolated struct Metrics: Sendable { var leading = false }
nonisolated struct Limits: Codable { var rate: Int }

nonisolated let app = Application()
nonisolated let database = Database()
nonisolated let store = Store()
nonisolated(unsafe) var metrics = Metrics()  // never run
nonisolated let order = 4711
nonisolated let servers = "127.0.0.1:2181"
nonisolated let password = "secret"
nonisolated let secret = "at least sixteen characters"
nonisolated let paid = Array("paid".utf8)
nonisolated let token = FencingToken(rawValue: 1)
nonisolated let records = [1, 2, 3]

@Sendable nonisolated func apply(_ values: Any?...) {}
@Sendable nonisolated func note(_ values: Any?...) {}
@Sendable nonisolated func show(_ values: Any?...) {}
@Sendable nonisolated func forget(_ path: String) {}
@Sendable nonisolated func start(_ term: LeadershipTerm) {}
@Sendable nonisolated func stop(because loss: HoldLoss?) {}
@Sendable nonisolated func route(to leader: String?) {}
@Sendable nonisolated func resize(to size: Int32) {}
@Sendable nonisolated func balance(over members: [GroupMember]) {}
@Sendable nonisolated func work(_ ensemble: EnsembleClient) async throws {}
@Sendable nonisolated func serve() async throws {}
@Sendable nonisolated func serve(workerNumber: Int) async throws {}
@Sendable nonisolated func nightlyJob() async throws {}
@Sendable nonisolated func longWork() async throws {}
@Sendable nonisolated func runBilling(term: FencingToken) async throws {}
@Sendable nonisolated func importNextFile(fencingToken: FencingToken) async throws {}
@Sendable nonisolated func move(fencingToken: FencingToken) async throws {}
@Sendable nonisolated func migrate(fencingToken: FencingToken) async throws {}
@Sendable nonisolated func writeReport() async throws {}
@Sendable nonisolated func load() async throws -> String { "" }
@Sendable nonisolated func load(_ record: Int) async throws {}
@Sendable nonisolated func save(token: FencingToken) async throws {}
@Sendable nonisolated func process(_ name: String, _ token: FencingToken) async throws {}
@Sendable nonisolated func processOne() async throws {}
@Sendable nonisolated func carryOut(_ text: String) async throws {}
@Sendable nonisolated func call(_ address: String, _ port: Int?) async throws {}
@Sendable nonisolated func generateLoad() async throws {}
@Sendable nonisolated func run<Item>(_ item: Item, fencingToken: FencingToken) async throws {}
