// What the examples of the manual use without saying what it is. `.ci/manual` compiles them together with this file.
import Recipes

struct Store: Sendable {
    func read(fencingToken: FencingToken) async throws -> Int { 0 }
    func write(_ order: Int, fencingToken: FencingToken) async throws {}
    func reserve(_ pieces: Int, for id: String) async throws {}
    func ship(_ id: String) async throws {}
    func release(_ id: String) async throws {}
    func dueCharges() async throws -> [(Int, String)] { [] }
    func markQueued(_ customer: Int, _ month: String, fencingToken: FencingToken) async throws {}
    func chargeOnce(_ customer: Int, _ month: String) async throws {}
}
struct Database: Sendable {
    func execute(_ statement: String, _ values: [String: Int64]) async throws -> Int { 1 }
    func integer(_ query: String, _ values: [String: Int64]) async throws -> Int64 { 0 }
}
struct Metrics: Sendable { var leading = false }
struct Limits: Codable, ConfigurationValue { var rate: Int }

let database = Database()
let store = Store()
nonisolated(unsafe) var metrics = Metrics()  // never run
let order = 4711
let servers = "127.0.0.1:2181"
let password = "secret"
let secret = "at least sixteen characters"
let paid = Array("paid".utf8)
let token = FencingToken(rawValue: 1)
let records = [1, 2, 3]

@Sendable func apply(_ values: Any?...) {}
@Sendable func note(_ values: Any?...) {}
@Sendable func show(_ values: Any?...) {}
@Sendable func forget(_ path: String) {}
@Sendable func start(_ term: LeadershipTerm) {}
@Sendable func stop(because loss: HoldLoss?) {}
@Sendable func route(to leader: String?) {}
@Sendable func resize(to size: Int32) {}
@Sendable func balance(over members: [GroupMember]) {}
@Sendable func work(_ ensemble: EnsembleClient) async throws {}
@Sendable func serve() async throws {}
@Sendable func serve(workerNumber: Int) async throws {}
@Sendable func nightlyJob() async throws {}
@Sendable func longWork() async throws {}
@Sendable func runBilling(term: FencingToken) async throws {}
@Sendable func importNextFile(fencingToken: FencingToken) async throws {}
@Sendable func move(fencingToken: FencingToken) async throws {}
@Sendable func migrate(fencingToken: FencingToken) async throws {}
@Sendable func writeReport() async throws {}
@Sendable func load() async throws -> String { "" }
@Sendable func load(_ record: Int) async throws {}
@Sendable func save(token: FencingToken) async throws {}
@Sendable func process(_ name: String, _ token: FencingToken) async throws {}
@Sendable func processOne() async throws {}
@Sendable func carryOut(_ text: String) async throws {}
@Sendable func call(_ address: String, _ port: Int?) async throws {}
@Sendable func generateLoad() async throws {}
@Sendable func run<Item>(_ item: Item, fencingToken: FencingToken) async throws {}
