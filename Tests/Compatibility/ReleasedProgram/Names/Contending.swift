import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameContending() {
    let _: [any CustomStringConvertible.Type] = [HoldLoss.self]
    let _: [any Hashable.Type] = [Contender.self, HoldLoss.self, QueuePosition.self]
    let _: [any Sendable.Type] = [Contender.self, Contenders.self, HoldLoss.self, QueuePosition.self]
}

@available(*, deprecated)
func useContender() {
    let it: Contender = value()
    let _: String = it.identity
    let _: Int = it.position
    let _: Bool = it.isShared
    let _: Bool = it.isHolder
    let _: Int64 = it.sinceMilliseconds
    let _: SessionID = it.session
    let _: FencingToken = it.token
    let _: String = it.path
    let _: Bool = it.isAskedToGiveUp
}

@available(*, deprecated)
func useContenders() async throws {
    var it = Contenders(value() as ZooKeeperClient, at: value() as String)
    it = Contenders(value() as ZooKeeperClient, at: "a")
    let _: Int = Contenders.defaultListLimit
    do throws(ZooKeeperError) {
        let _: [Contender] = try await it.list(limit: value() as Int)
        let _: [Contender] = try await it.list(limit: 1)
        let _: [Contender] = try await it.list()
        let _: Bool = try await it.requestRevocation(of: value() as Contender)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useHoldLoss() {
    let it: HoldLoss = value()
    let _: [HoldLoss] = [.windowLapsed, .sessionOver, .nodeRemoved]
    switch it {
    case .windowLapsed: break
    case .sessionOver: break
    case .nodeRemoved: break
    }
    let _: String = it.description
}

@available(*, deprecated)
func useQueuePosition() {
    let it: QueuePosition = value()
    let _: Int = it.ahead
    let _: Int = it.total
}
