import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameGroups() {
    let _: [any AsyncIteratorProtocol.Type] = [
        Group.Changes.AsyncIterator.self, HeartbeatMonitor.Reports.AsyncIterator.self,
    ]
    let _: [any AsyncSequence.Type] = [Group.Changes.self, HeartbeatMonitor.Reports.self]
    let _: [any Hashable.Type] = [
        Group.Naming.self, GroupChange.self, GroupMember.self, HeartbeatReport.self, MemberHealth.self,
        MemberHealth.Cause.self, MemberHealth.Condition.self,
    ]
    let _: [any Sendable.Type] = [
        Group.self, Group.Changes.self, Group.Naming.self, GroupChange.self, GroupMember.self, HeartbeatMonitor.self,
        HeartbeatMonitor.Reports.self, HeartbeatReport.self, MemberHealth.self, MemberHealth.Cause.self,
        MemberHealth.Condition.self, Membership.self,
    ]
}

@available(*, deprecated)
func useGroup() async throws {
    var it = Group(
        value() as ZooKeeperClient, at: value() as String, naming: value() as Group.Naming, acl: value() as [ACL])
    it = Group(value() as ZooKeeperClient, at: "a", naming: .member, acl: .open)
    it = Group(value() as ZooKeeperClient, at: "a")
    let _: Group.Changes = it.changes
    let _: Int = try await it.withMembership(
        as: value() as String, payload: value() as [UInt8], timeout: value() as Duration?,
        beatingEvery: value() as Duration?
    ) { (_: Membership) in try await later() }
    let _: Int = try await it.withMembership(as: "a", payload: [1], timeout: .seconds(1), beatingEvery: .seconds(1)) {
        _ in try await later()
    }
    let _: Int = try await it.withMembership(as: "a") { _ in try await later() }
    do throws(ZooKeeperError) {
        let _: Membership = try await it.join(
            as: value() as String, payload: value() as [UInt8], timeout: value() as Duration?)
        let _: Membership = try await it.join(as: "a", payload: [1], timeout: .seconds(1))
        let _: Membership = try await it.join(as: "a")
        let _: [GroupMember] = try await it.members()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useGroupChanges() async throws {
    let it: Group.Changes = value()
    let _: (GroupChange).Type = Group.Changes.Element.self
    let _: (ZooKeeperError).Type = Group.Changes.Failure.self
    let _: Group.Changes.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: GroupChange = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useGroupChangesAsyncIterator() async throws {
    var it: Group.Changes.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: GroupChange? = try await it.next()
        let _: GroupChange? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useGroupNaming() {
    let it: Group.Naming = value()
    let _: [Group.Naming] = [.member, .party]
    switch it {
    case .member: break
    case .party: break
    }
}

@available(*, deprecated)
func useGroupChange() {
    let it: GroupChange = value()
    let _: [GroupMember] = it.members
    let _: [GroupMember] = it.joined
    let _: [GroupMember] = it.left
    let _: [GroupMember] = it.changed
    let _: Bool = it.isEmpty
}

@available(*, deprecated)
func useGroupMember() {
    let it: GroupMember = value()
    let _: String = it.name
    let _: [UInt8] = it.payload
    let _: Int64 = it.joinedMilliseconds
    let _: Int64 = it.writtenMilliseconds
    let _: Zxid = it.incarnation
    let _: Int32 = it.version
    let _: SessionID = it.session
    let _: String = it.identity
    let _: String = it.text
}

@available(*, deprecated)
func useHeartbeatMonitor() {
    var it = HeartbeatMonitor(
        value() as ZooKeeperClient, at: value() as String, suspectAfter: value() as Duration?,
        deadAfter: value() as Duration?, lookingEvery: value() as Duration?)
    it = HeartbeatMonitor(
        value() as ZooKeeperClient, at: "a", suspectAfter: .seconds(1), deadAfter: .seconds(1),
        lookingEvery: .seconds(1))
    it = HeartbeatMonitor(value() as ZooKeeperClient, at: "a")
    let _: HeartbeatMonitor.Reports = it.reports
}

@available(*, deprecated)
func useHeartbeatMonitorReports() async throws {
    let it: HeartbeatMonitor.Reports = value()
    let _: (HeartbeatReport).Type = HeartbeatMonitor.Reports.Element.self
    let _: (ZooKeeperError).Type = HeartbeatMonitor.Reports.Failure.self
    let _: HeartbeatMonitor.Reports.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: HeartbeatReport = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useHeartbeatMonitorReportsAsyncIterator() async throws {
    var it: HeartbeatMonitor.Reports.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: HeartbeatReport? = try await it.next()
        let _: HeartbeatReport? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useHeartbeatReport() {
    let it: HeartbeatReport = value()
    let _: [MemberHealth] = it.members
    let _: [MemberHealth] = it.changed
    let _: [MemberHealth] = it.alive
}

@available(*, deprecated)
func useMemberHealth() {
    let it: MemberHealth = value()
    let _: String = it.name
    let _: MemberHealth.Condition = it.condition
    let _: Int64 = it.lastBeatMilliseconds
    let _: Duration = it.silence
    let _: GroupMember = it.member
}

@available(*, deprecated)
func useMemberHealthCause() {
    let it: MemberHealth.Cause = value()
    let _: [MemberHealth.Cause] = [.gone, .silent]
    switch it {
    case .gone: break
    case .silent: break
    }
}

@available(*, deprecated)
func useMemberHealthCondition() {
    let it: MemberHealth.Condition = value()
    let _: [MemberHealth.Condition] = [.alive, .suspect, .dead(value() as MemberHealth.Cause), .dead(.gone)]
    switch it {
    case .alive: break
    case .suspect: break
    case .dead(let part):
        let _: MemberHealth.Cause = part
    }
}

@available(*, deprecated)
func useMembership() async throws {
    let it: Membership = value()
    let _: String = it.name
    let _: String = it.path
    let _: SessionID = it.session
    let _: [UInt8] = it.payload
    let _: Bool = it.isMember
    let _: HoldLoss? = it.loss
    await it.leave()
    do throws(CancellationError) {
        let _: HoldLoss? = try await it.lost()
    } catch { let _: CancellationError = error }
    do throws(ZooKeeperError) {
        try await it.update(value() as [UInt8])
        try await it.update([1])
        try await it.beat()
    } catch { let _: ZooKeeperError = error }
}
