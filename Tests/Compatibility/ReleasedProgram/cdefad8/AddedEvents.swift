import ConclaveClient
import ConclaveCore

/// The types, and what they conform to.
@available(*, deprecated)
func nameAddedEvents() {
    let _: [any CaseIterable.Type] = [EventLevel.self]
    let _: [any ClientInstruments.Type] = [JoinedInstruments.self]
    let _: [any Comparable.Type] = [EventLevel.self]
    let _: [any CustomStringConvertible.Type] = [
        ClientCall.self, ClientEvent.self, RecipeEvent.self, RecipeStep.self, ServerEvent.self,
    ]
    let _: [any Hashable.Type] = [
        ClientCall.self, ClientEvent.self, ClientEvent.Kind.self, EventLevel.self, RecipeEvent.self,
        RecipeEvent.Kind.self, RecipeStep.self, RecipeStep.Kind.self, ServerEvent.self, ServerEvent.Kind.self,
    ]
    let _: [any RawRepresentable.Type] = [
        ClientEvent.Kind.self, EventLevel.self, RecipeEvent.Kind.self, RecipeStep.Kind.self, ServerEvent.Kind.self,
    ]
    let _: [any Sendable.Type] = [
        ClientCall.self, ClientEvent.self, ClientEvent.Kind.self, EventLevel.self, JoinedInstruments.self,
        RecipeEvent.self, RecipeEvent.Kind.self, RecipeStep.self, RecipeStep.Kind.self, ServerEvent.self,
        ServerEvent.Kind.self,
    ]
}

@available(*, deprecated)
func useClientCall() {
    _ = ClientCall(value() as String, path: value() as String?)
    _ = ClientCall("a", path: "a")
    _ = ClientCall("a")
    let it: ClientCall = value()
    let _: String? = it.path
    let _: String = it.name
    let _: String = it.description
}

@available(*, deprecated)
func useClientEvent() {
    _ = ClientEvent(
        value() as ClientEvent.Kind, server: value() as String?, session: value() as SessionID?,
        reason: value() as String?)
    _ = ClientEvent(.connected, server: "a", session: value() as SessionID?, reason: "a")
    _ = ClientEvent(.connected)
    let it: ClientEvent = value()
    let _: ClientEvent.Kind = it.kind
    let _: String? = it.server
    let _: SessionID? = it.session
    let _: String? = it.reason
    let _: EventLevel = it.level
    let _: String = it.description
}

@available(*, deprecated)
func useClientEventKind() {
    _ = ClientEvent.Kind(rawValue: value() as String)
    _ = ClientEvent.Kind(rawValue: "a")
    let it: ClientEvent.Kind = value()
    let _: String = it.rawValue
    let _: [ClientEvent.Kind] = [
        .connecting, .attemptFailed, .connected, .reconnected, .readOnly, .connectionLost, .holdLapsed, .holdRestored,
        .expired, .closed, .authenticationFailed, .unreachable,
    ]
}

@available(*, deprecated)
func useEventLevel() {
    let _: EventLevel? = EventLevel(rawValue: value() as String)
    let _: EventLevel? = EventLevel(rawValue: "a")
    let it: EventLevel = value()
    let _: Bool = it < it
    let _: [EventLevel] = [.debug, .info, .warning, .error]
    switch it {
    case .debug: break
    case .info: break
    case .warning: break
    case .error: break
    }
}

@available(*, deprecated)
func useJoinedInstruments() async {
    _ = JoinedInstruments(value() as any ClientInstruments)
    _ = JoinedInstruments(SilentInstruments(), PlainInstruments())
    let it: JoinedInstruments = value()
    it.happened(value() as ClientEvent)
    let _: (@Sendable (ZooKeeperError?) -> Void)? = it.began(value() as ClientCall)
    it.happened(value() as RecipeEvent)
    await it.within(value() as RecipeStep) { value() }
}

@available(*, deprecated)
func useRecipeEvent() {
    _ = RecipeEvent(
        value() as RecipeEvent.Kind, of: value() as String, at: value() as String, after: value() as Duration?,
        token: value() as UInt64?, reason: value() as String?)
    _ = RecipeEvent(.granted, of: "a", at: "a", after: .seconds(1), token: 1, reason: "a")
    _ = RecipeEvent(.granted, of: "a", at: "a")
    let it: RecipeEvent = value()
    let _: RecipeEvent.Kind = it.kind
    let _: String = it.recipe
    let _: String = it.path
    let _: Duration? = it.duration
    let _: UInt64? = it.token
    let _: String? = it.reason
    let _: EventLevel = it.level
    let _: String = it.description
}

@available(*, deprecated)
func useRecipeEventKind() {
    _ = RecipeEvent.Kind(rawValue: value() as String)
    _ = RecipeEvent.Kind(rawValue: "a")
    let it: RecipeEvent.Kind = value()
    let _: String = it.rawValue
    let _: [RecipeEvent.Kind] = [.waiting, .gaveUp, .granted, .released, .lost, .failed, .skipped]
}

@available(*, deprecated)
func useRecipeStep() {
    _ = RecipeStep(value() as RecipeStep.Kind, of: value() as String, at: value() as String)
    _ = RecipeStep(.hold, of: "a", at: "a")
    let it: RecipeStep = value()
    let _: RecipeStep.Kind = it.kind
    let _: String = it.recipe
    let _: String = it.path
    let _: String = it.name
    let _: String = it.description
}

@available(*, deprecated)
func useRecipeStepKind() {
    _ = RecipeStep.Kind(rawValue: value() as String)
    _ = RecipeStep.Kind(rawValue: "a")
    let it: RecipeStep.Kind = value()
    let _: String = it.rawValue
    let _: [RecipeStep.Kind] = [.wait, .hold, .run]
}

@available(*, deprecated)
func useServerEvent() {
    _ = ServerEvent(
        value() as EventLevel, value() as String, value() as ServerEvent.Kind, duration: value() as Duration?,
        server: value() as ServerID?)
    _ = ServerEvent(.info, "a", .leading, duration: .seconds(1), server: 1)
    _ = ServerEvent(.info, "a")
    let it: ServerEvent = value()
    let _: ServerEvent.Kind = it.kind
    let _: EventLevel = it.level
    let _: String = it.message
    let _: Duration? = it.duration
    let _: ServerID? = it.server
    let _: String = it.description
}

@available(*, deprecated)
func useServerEventKind() {
    _ = ServerEvent.Kind(rawValue: value() as String)
    _ = ServerEvent.Kind(rawValue: "a")
    let it: ServerEvent.Kind = value()
    let _: String = it.rawValue
    let _: [ServerEvent.Kind] = [
        .looking, .leading, .following, .roleLost, .serving, .stopped, .failed, .healing, .healed, .cannotHeal,
        .snapshotWritten, .diskSlow, .clientsRefused, .requestRefused, .sessionExpired, .authenticationFailed,
        .certificateReloaded, .certificateEnding, .nodeOpen, .other,
    ]
}
