import Recipes

// A program's own types for the public protocols. A new requirement without a default breaks these.

/// A participant that leaves out what has a default.
@available(*, deprecated)
struct Ledger: AgreementParticipant {
    func prepare(_ change: ProposedChange<Job>) async throws {}
    func commit(_ change: ProposedChange<Job>) async throws {}
    func abort(_ change: ProposedChange<Job>) async throws {}
}

/// A participant with state, for any kind of change.
@available(*, deprecated)
actor Journal<Change: QueueItem>: AgreementParticipant {
    private var prepared: [String: Change] = [:]

    func canCommit(_ change: ProposedChange<Change>) async throws { try await later() as Void }
    func prepare(_ change: ProposedChange<Change>) { prepared[change.id] = change.value }
    func commit(_ change: ProposedChange<Change>) throws { prepared[change.id] = try attempt() }
    func abort(_ change: ProposedChange<Change>) async { prepared[change.id] = nil }
}

@available(*, deprecated)
func useAgreementParticipant<Participant: AgreementParticipant>(_ it: Participant) async throws {
    let change: ProposedChange<Participant.Change> = value()
    try await it.canCommit(change)
    try await it.prepare(change)
    try await it.commit(change)
    try await it.abort(change)
    try await Ledger().canCommit(value() as ProposedChange<Job>)
    let agreement: Agreement<Participant.Change> = value()
    try await agreement.participate(as: "a", it)
    try await agreement.participate(as: "a", Journal<Participant.Change>())
}

/// Instruments that leave out everything.
@available(*, deprecated)
struct SilentInstruments: ClientInstruments {}

/// Instruments as a program with the compiler's own settings writes them.
@available(*, deprecated)
struct PlainInstruments: ClientInstruments {
    func happened(_ event: ClientEvent) {}
    func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? { { (_: ZooKeeperError?) in } }
    func happened(_ event: RecipeEvent) {}
    func within(_ step: RecipeStep, _ body: @Sendable () async -> (any Error)?) async { _ = await body() }
}

/// Instruments as a program with `NonisolatedNonsendingByDefault` writes them.
@available(*, deprecated)
final class NonsendingInstruments: ClientInstruments {
    nonisolated(nonsending) func within(
        _ step: RecipeStep, _ body: nonisolated(nonsending) @Sendable () async -> (any Error)?
    ) async {
        _ = await body()
    }
}

@available(*, deprecated)
func useClientInstruments() async {
    let it: any ClientInstruments = value()
    it.happened(value() as ClientEvent)
    it.happened(value() as RecipeEvent)
    let _: (@Sendable (ZooKeeperError?) -> Void)? = it.began(value() as ClientCall)
    await it.within(value() as RecipeStep) { nil }
    let defaults = SilentInstruments()
    defaults.happened(value() as ClientEvent)
    defaults.happened(value() as RecipeEvent)
    let _: (@Sendable (ZooKeeperError?) -> Void)? = defaults.began(value() as ClientCall)
    await defaults.within(value() as RecipeStep) { nil }
}

/// A source that has one session.
@available(*, deprecated)
struct FixedSource: SessionSource {
    let session: ZooKeeperClient
}

/// A source that asks another.
@available(*, deprecated)
final class ForwardingSource<Base: SessionSource>: SessionSource {
    private let base: Base
    init(_ base: Base) { self.base = base }
    var session: ZooKeeperClient { base.session }
}

@available(*, deprecated)
func useSessionSource(_ source: some SessionSource) {
    let it: any SessionSource = value()
    let _: ZooKeeperClient = it.session
    _ = DistributedLock(source, at: "a")
    _ = DistributedLock(FixedSource(session: value()), at: "a")
    _ = DistributedLock(ForwardingSource(source), at: "a")
}

/// An item and a configuration that is `Codable`, but writes its bytes itself.
@available(*, deprecated)
enum Switch: UInt8, Codable, QueueItem, ConfigurationValue {
    case off, on

    init(queueBytes bytes: [UInt8]) { self = bytes == [1] ? .on : .off }
    func queueBytes() -> [UInt8] { [rawValue] }
    init(configurationBytes bytes: [UInt8]) { self.init(queueBytes: bytes) }
    func configurationBytes() -> [UInt8] { queueBytes() }
}

/// A wrapper that gets its bytes from `Codable`.
@available(*, deprecated)
struct Envelope<Content: Codable & Sendable>: Codable, QueueItem, ConfigurationValue {
    var content: Content
}

/// A wrapper that gets its bytes from what it wraps.
@available(*, deprecated)
struct Tagged<Content: Sendable>: Sendable {
    var content: Content
}

@available(*, deprecated)
extension Tagged: QueueItem where Content: QueueItem {
    init(queueBytes bytes: [UInt8]) throws { content = try Content(queueBytes: bytes) }
    func queueBytes() throws -> [UInt8] { try content.queueBytes() }
}

@available(*, deprecated)
extension Tagged: ConfigurationValue where Content: ConfigurationValue {
    init(configurationBytes bytes: [UInt8]) throws { content = try Content(configurationBytes: bytes) }
    func configurationBytes() throws -> [UInt8] { try content.configurationBytes() }
}

@available(*, deprecated)
func useOwnValues(_ client: EnsembleClient) {
    _ = DistributedQueue<Switch>(client, at: "a")
    _ = DelayQueue<Envelope<Int>>(client, at: "a")
    _ = PriorityQueue<Tagged<RawJob>>(client, at: "a")
    _ = Agreement<RawJob>(client, at: "a")
    _ = SharedConfiguration<Switch>(client, at: "a")
    _ = SharedConfiguration<Envelope<Int>>(client, at: "a")
    _ = SharedValue<Tagged<RawSettings>>(client, at: "a")
}
