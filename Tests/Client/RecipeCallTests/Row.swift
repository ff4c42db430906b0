import Synchronization
import Testing

enum Situation: String, CaseIterable, Sendable {
    case beforeServers = "before servers exist"
    case longOutage = "in a long outage"
    case zeroTimeout = "with timeout zero"
    case cancelledInOutage = "cancelled in an outage"
    case lostSession = "over a lost session"
    case unfitName = "with a name unfit for a node"
    case closedRoot = "below a closed root"
    case timeoutPasses = "when its timeout passes"
    case unansweredWrite = "with a write that gets no reply"
    case noServer = "with a mistyped address"
    case undecodableData = "with undecodable data"
    case throwingBody = "with a body that throws"
    case undisturbedBody = "with a body that finishes"
    case bodyReturnsWhenCancelled = "with a body that returns when it is cancelled"
    case bodyIgnoresCancellation = "with a body that ignores its cancellation"
    case bodyThrowsAnotherError = "with a body that throws its own error when it is cancelled"
    case bodyWorksInTask = "with a body that works in an unstructured task"
}

/// What a call stores after its body has returned.
enum WorkRecord: Sendable {
    case nothing
    /// The closure asks the servers whether the work counts as done.
    case shown(by: @Sendable (Stage) async throws -> Bool)
}

/// Arranges something on the server. It is given the stage of the peer, whose connection never fails.
typealias Arrangement = @Sendable (Stage) async throws -> Void

/// Nothing is in the way but that the row's `given` has not happened yet.
let absent: Arrangement = { _ in }

/// The peer runs this, and stays in its ``Stage/work()`` until the way is to be free.
func rival(_ call: @escaping Arrangement) -> Arrangement { { try await $0.occupy(call) } }

/// How to arrange and make one public call, and what is expected of it.
struct Row: Sendable {
    typealias Call = @Sendable () async throws -> Void

    /// As ``PublicCall/name``.
    let name: String
    /// Tells rows of the same call apart.
    var variant: String?
    var conduct = Conduct.wait
    var body: Conduct.Body?
    /// Every row with a body must say this.
    var record: WorkRecord?
    /// Whether the call is made on something that a server has given.
    var isOnHandle = false
    /// Whether a name reaches the call by another way than its parameters.
    var isNamed = false
    /// Why no situation applies.
    var exemption: String?
    /// What the call needs to succeed; runs before each call.
    var given: Arrangement?
    /// Makes the call wait; runs in the place of `given`, which follows when the way is to be free.
    var blocked: Arrangement?
    /// A number that each successful call raises by one.
    var effect: (@Sendable (Stage) async throws -> Int)?
    /// Makes the object, and returns the call on it.
    var make: @Sendable (Stage) async throws -> Call = { _ in {} }

    var title: String { name + (variant.map { ", " + $0 } ?? "") }

    /// A picked instance is no resource of the ensemble, so its body has nothing that it could outlive.
    var reportsOverrun: Bool { name != "ServicePicker.withInstance(_:)" }

    /// Why a situation does not apply; `nil` if it does.
    func reason(against situation: Situation, _ call: PublicCall) -> String? {
        if let exemption { return exemption }
        switch situation {
        case .beforeServers, .noServer: return isOnHandle ? "is made on a handle that only a server gives" : nil
        case .unansweredWrite: return conduct.writes ? nil : "need not write"
        case .undecodableData: return given != nil ? nil : "needs no stored data"
        case .throwingBody, .bodyReturnsWhenCancelled, .bodyIgnoresCancellation, .bodyThrowsAnotherError,
            .bodyWorksInTask:
            return body != nil ? nil : "takes no body"
        case .undisturbedBody: return if case .shown = record { nil } else { "records no work" }
        case .timeoutPasses where name.contains("within:"): return "limits only the time of its successor"
        case .zeroTimeout, .timeoutPasses: return call.hasTimeout ? nil : "has no timeout"
        case .unfitName: return call.takesName || isNamed ? nil : "takes no name"
        case .longOutage, .cancelledInOutage, .lostSession, .closedRoot: return nil
        }
    }
}

extension Row: CustomTestStringConvertible {
    var testDescription: String { title }
}

/// Collects the rows.
final class Table: Sendable {
    static let rows: [Row] = {
        let table = Table()
        let parts = [
            addLocks, addElections, addHandles, addQueues, addBarriers, addValues, addCaches, addGroups, addServices,
            addScheduling, addAgreements,
        ]
        for add in parts { add(table) }
        return table.collected.withLock { $0 }
    }()

    private let collected = Mutex<[Row]>([])

    func add(_ row: Row) { collected.withLock { $0.append(row) } }

    /// A type whose values are made without a request of the client under test.
    func recipe<Value>(
        _ type: String, _ variant: String? = nil, _ make: @escaping @Sendable (Stage) async throws -> Value
    ) -> Subject<Value> {
        Subject(table: self, type: type, variant: variant, isHandle: false, make: make)
    }

    /// A type whose values the client under test gets from a server.
    func handle<Value>(_ type: String, _ make: @escaping @Sendable (Stage) async throws -> Value) -> Subject<Value> {
        Subject(table: self, type: type, variant: nil, isHandle: true, make: make)
    }
}

/// A public type, and how to make a value of it on a stage.
struct Subject<Value: Sendable>: Sendable {
    fileprivate let table: Table
    fileprivate let type: String
    fileprivate let variant: String?
    fileprivate let isHandle: Bool
    fileprivate let make: @Sendable (Stage) async throws -> Value

    /// The same values, for the rows of calls that their superclass declares.
    func inherited(from base: String) -> Subject {
        Subject(table: table, type: base, variant: type, isHandle: isHandle, make: make)
    }

    func callAsFunction(_ stage: Stage) async throws -> Value { try await make(stage) }

    /// Adds a row; ``Row`` explains the parameters. The call checks its own result.
    ///
    /// - Parameter member: the call's name, which a comma and a variant may follow.
    func row(
        _ member: String, _ conduct: Conduct, body: Conduct.Body? = nil, records record: WorkRecord? = nil,
        isNamed: Bool = false,
        given: Arrangement? = nil, blocked: Arrangement? = nil, effect: (@Sendable (Stage) async throws -> Int)? = nil,
        _ call: @escaping @Sendable (Value, Stage) async throws -> Void
    ) {
        let words = member.split(separator: ", ").map(String.init)
        let variants = [variant].compactMap(\.self) + words.dropFirst()
        table.add(
            Row(
                name: type + "." + words[0], variant: variants.isEmpty ? nil : variants.joined(separator: ", "),
                conduct: conduct, body: body, record: record,
                isOnHandle: isHandle,
                isNamed: isNamed, given: given, blocked: blocked, effect: effect
            ) { [make] stage in
                let value = try await make(stage)
                return { try await call(value, stage) }
            })
    }
}
