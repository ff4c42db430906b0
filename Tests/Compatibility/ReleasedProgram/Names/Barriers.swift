import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameBarriers() {
    let _: [any Sendable.Type] = [
        CountBarrier.self, CountDownLatch.self, DoubleBarrier.self, DoubleBarrierMember.self, Gate.self,
    ]
}

@available(*, deprecated)
func useCountBarrier() async throws {
    var it = CountBarrier(
        value() as ZooKeeperClient, at: value() as String, count: value() as Int?, breaks: value() as Bool,
        identity: value() as String, acl: value() as [ACL])
    it = CountBarrier(value() as ZooKeeperClient, at: "a", count: 1, breaks: true, identity: "a", acl: .open)
    it = CountBarrier(value() as ZooKeeperClient, at: "a")
    do throws(ZooKeeperError) {
        let _: Int32 = try await it.pass(timeout: value() as Duration?)
        try await it.pass(timeout: .seconds(1))
        try await it.pass()
        let _: (waiting: Int, count: Int)? = try await it.waiting()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useCountDownLatch() async throws {
    var it = CountDownLatch(
        value() as ZooKeeperClient, at: value() as String, count: value() as Int, acl: value() as [ACL])
    it = CountDownLatch(value() as ZooKeeperClient, at: "a", count: 1, acl: .open)
    it = CountDownLatch(value() as ZooKeeperClient, at: "a", count: 1)
    do throws(ZooKeeperError) {
        let _: Int = try await it.countDown(as: value() as String?)
        try await it.countDown(as: "a")
        try await it.countDown()
        try await it.wait(timeout: value() as Duration?)
        try await it.wait(timeout: .seconds(1))
        try await it.wait()
        let _: Int = try await it.remaining()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useDoubleBarrier() async throws {
    var it = DoubleBarrier(
        value() as ZooKeeperClient, at: value() as String, count: value() as Int, breaks: value() as Bool,
        identity: value() as String, acl: value() as [ACL])
    it = DoubleBarrier(value() as ZooKeeperClient, at: "a", count: 1, breaks: true, identity: "a", acl: .open)
    it = DoubleBarrier(value() as ZooKeeperClient, at: "a", count: 1)
    let _: Int = try await it.together(timeout: value() as Duration?) { try await later() }
    let _: Int = try await it.together(timeout: .seconds(1)) { try await later() }
    let _: Int = try await it.together { try await later() }
    do throws(ZooKeeperError) {
        let _: DoubleBarrierMember = try await it.enter(timeout: value() as Duration?)
        let _: DoubleBarrierMember = try await it.enter(timeout: .seconds(1))
        let _: DoubleBarrierMember = try await it.enter()
        let _: Int = try await it.members()
        try await it.reset()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useDoubleBarrierMember() async throws {
    let it: DoubleBarrierMember = value()
    it.withdraw()
    do throws(ZooKeeperError) {
        try await it.leave(timeout: value() as Duration?)
        try await it.leave(timeout: .seconds(1))
        try await it.leave()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useGate() async throws {
    var it = Gate(value() as ZooKeeperClient, at: value() as String, acl: value() as [ACL])
    it = Gate(value() as ZooKeeperClient, at: "a", acl: .open)
    it = Gate(value() as ZooKeeperClient, at: "a")
    do throws(ZooKeeperError) {
        try await it.close(whileSessionLasts: value() as Bool, identity: value() as String)
        try await it.close(whileSessionLasts: true, identity: "a")
        try await it.close()
        try await it.open()
        let _: Bool = try await it.isOpen()
        try await it.pass(timeout: value() as Duration?)
        try await it.pass(timeout: .seconds(1))
        try await it.pass()
    } catch { let _: ZooKeeperError = error }
}
