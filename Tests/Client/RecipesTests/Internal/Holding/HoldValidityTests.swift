import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The validity of holds", .virtual)
struct HoldValidityTests {
    enum Ending: CaseIterable { case release, removal, lapse, close }

    /// A hold of any kind, with the validity that its public type reports.
    private struct Held: Sendable {
        let hold: Hold
        let validUntil: @Sendable () -> ContinuousClock.Instant
    }

    private func check(_ held: Held, through ending: Ending, _ live: Live) async throws {
        let (hold, client) = (held.hold, held.hold.client)
        #expect(held.validUntil() > TestClock.now)
        switch ending {
        case .release: await hold.release()
        case .removal: try await live.connect().delete(hold.path)
        // The monitor makes this call when the window closes. Here the session survives, and its window is open again.
        case .lapse: hold.lose(.windowLapsed)
        case .close: await client.driver.close()
        }
        _ = try await hold.waitForLoss()
        #expect(client.isHolding == (ending != .close))
        #expect(held.validUntil() < TestClock.now - client.sessionTimeout)
    }

    @Test(
        "The validity of a grant, lease or term is in the past once it has ended, however it ends",
        arguments: AnyRecipe.Kind.allCases, Ending.allCases)
    func grants(_ kind: AnyRecipe.Kind, _ ending: Ending) async throws {
        try await Live.run { live in
            let held: Held
            switch try await AnyRecipe(kind, live.connect(), at: live.path).acquire() {
            case let grant as LockGrant: held = Held(hold: grant.hold) { grant.validUntil }
            case let term as LeadershipTerm: held = Held(hold: term.hold) { term.validUntil }
            default: throw ZooKeeperError(.unimplemented, message: "this table lacks the grant of \(kind)")
            }
            try await check(held, through: ending, live)
        }
    }

    @Test("The validity of a worker slot is in the past once its hold has ended", arguments: Ending.allCases)
    func slots(_ ending: Ending) async throws {
        try await Live.run { live in
            let slot = try await WorkerSlots(live.connect(), at: live.path, count: 1).acquire()
            try await check(Held(hold: slot.hold) { slot.validUntil }, through: ending, live)
        }
    }

    @Test("The validity of a partitioner's share is in the past once its hold has ended", arguments: Ending.allCases)
    func shares(_ ending: Ending) async throws {
        try await Live.run { live in
            let partitioner = Partitioner(
                try await live.connect(), at: live.path, member: "a", shares: ["p0"], settle: .zero)
            let first = OneShot<LockGrant>()
            let running = startTask { try await partitioner.run { first.fire($0.grant) } }
            defer { running.cancel() }
            let grant = try await first.wait()
            try await check(Held(hold: grant.hold) { grant.validUntil }, through: ending, live)
        }
    }

    @Test("A term is not valid while it is offered to a candidate, and is valid again if the offer is not taken")
    func handOver() async throws {
        try await Live.run { live in
            let election = MasterElection(try await live.connect(), at: live.path)
            let term = try await election.campaign()
            _ = try await live.connect().createProtected(live.path + "/latch-", mode: .ephemeralSequential)
            let candidate = try await election.candidates()[1]
            let wasValid = Shared<Bool?>(nil)
            let duringOffer = StepTrigger(at: 1) {
                wasValid.change { $0 = term.validUntil > TestClock.now || term.isLeading }
            }
            #expect(
                try await !duringOffer.observe { try await term.handOver(to: candidate, within: .milliseconds(20)) })
            #expect(wasValid.value == false && term.validUntil > TestClock.now)
        }
    }

    /// Starts a hand-over to a new node that never answers, and returns when the offer exists.
    private func offerToDeafCandidate(
        _ term: LeadershipTerm, _ live: Live
    ) async throws -> Task<Bool, any Error> {
        let other = try await live.connect()
        _ = try await other.createProtected(live.path + "/latch-", mode: .ephemeralSequential)
        let candidate = try #require(try await MasterElection(other, at: live.path).candidates().last)
        let call = startTask { try await term.handOver(to: candidate, within: .seconds(600)) }
        while true {
            let look = try await other.watchChildren(of: live.path)
            if look.children.names.contains(where: HandOver.isOffer) { return call }
            _ = try await look.change.fired()
        }
    }

    @Test("A term is valid again when the offer of a cancelled hand-over has been withdrawn")
    func cancelledHandOver() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let term = try await MasterElection(client, at: live.path).campaign()
            let call = try await offerToDeafCandidate(term, live)
            call.cancel()
            await #expect(throws: ZooKeeperError.self) { try await call.value }
            await client.cleaner.waitUntilIdle()
            #expect(term.isLeading && term.validUntil > TestClock.now)
            #expect(try await !live.names(with: client).contains(where: HandOver.isOffer))
        }
    }

    @Test(
        "After a cancelled hand-over a term stays invalid during the withdrawal, and for good if its node has gone",
        arguments: [false, true])
    func slowWithdrawal(isTaken: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let withdrawn = OneShot<Void>()
            await #expect(throws: ZooKeeperError.self) {
                try await term.hold.handOver(
                    { () async throws(ZooKeeperError) -> Bool in throw ZooKeeperError(.cancelled) },
                    afterError: { _ in _ = try? await withdrawn.wait() })
            }
            #expect(!term.isLeading && !election.isLeader && term.validUntil < TestClock.now)
            if isTaken { try await client.delete(term.path) }
            withdrawn.fire(())
            await client.cleaner.waitUntilIdle()
            #expect(term.isLeading == !isTaken)
            if isTaken { #expect(try await term.lost() == .nodeRemoved) }
        }
    }

    @Test("A hand-over that fails does not make the term valid while another hand-over is in progress")
    func concurrentHandOvers() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let gone = try await client.createProtected(live.path + "/latch-", mode: .ephemeralSequential)
            let listed = try await election.candidates()[1]
            try await client.delete(gone.path)
            let call = try await offerToDeafCandidate(term, live)
            defer { call.cancel() }
            #expect(try await !term.handOver(to: listed))
            #expect(!term.isLeading && term.validUntil < TestClock.now)
        }
    }

    @Test("A write grant is not valid while its downgrade may have admitted readers")
    func downgrade() async throws {
        try await Live.run { live in
            let lock = ReadWriteLock(try await live.connect(), at: live.path)
            let write = try await lock.acquireWrite()
            let wasValid = Shared<Bool?>(nil)
            let duringRequest = StepTrigger(at: 1) { wasValid.change { $0 = write.validUntil > TestClock.now } }
            let read = try await duringRequest.observe { try await lock.downgrade(write) }
            #expect(wasValid.value == false && read.validUntil > TestClock.now)
        }
    }

    @Test("The loss of a lock counts as unavailability after a lapse or an expiry, unless the body has its own error")
    func lossDuringOutage() async throws {
        struct Failure: Error {}
        try await Live.run { live in
            func error(
                after lose: @Sendable (Hold) async throws -> Void, throwing own: any Error = CancellationError()
            ) async throws -> ZooKeeperError? {
                let lock = DistributedLock(try await live.connect(), at: live.path)
                do {
                    try await lock.withLock { grant -> Void in
                        try await lose(grant.hold)
                        throw own
                    }
                    return nil
                } catch let error as ZooKeeperError where error.code == .holdLost {
                    return error
                }
            }
            #expect(try await error(after: { $0.lose(.windowLapsed) })?.isUnavailable == true)
            let write = ZooKeeperError(.cancelled).afterWrite()
            let duringWrite = try #require(try await error(after: { $0.lose(.windowLapsed) }, throwing: write))
            #expect(duringWrite.isUnavailable && duringWrite.isOutcomeUnknown)
            let ownError = try #require(try await error(after: { $0.lose(.windowLapsed) }, throwing: Failure()))
            #expect(ownError.underlying is Failure && !ownError.isUnavailable)
            let expired = try await error(after: { hold in
                // The loss cancels the body, so the expiry runs in a task of its own.
                try await startTask {
                    try await Live.expire(hold.client)
                    await Live.poke(hold.client)
                }.value
            })
            #expect(expired?.isUnavailable == true)
            #expect(try await error(after: { $0.lose(.nodeRemoved) })?.isUnavailable == false)
        }
    }

    @Test(
        "An election knows without a request whether its client leads, until the term ends",
        arguments: [DistributedLock.Order.fair, .firstCome], Ending.allCases)
    func isLeader(_ order: DistributedLock.Order, _ ending: Ending) async throws {
        try await Live.run { live in
            let (client, recorder) = (try await live.connect(), ClientRecorder())
            let handle = MasterElection(client, at: live.path, order: order)
            let other = MasterElection(try await live.connect(options: recorder.options), at: live.path, order: order)
            #expect(!handle.isLeader)
            let term = try await MasterElection(client, at: live.path, order: order).campaign()
            #expect(handle.isLeader && !other.isLeader && !MasterElection(client, at: live.path + "/b").isLeader)
            try await check(Held(hold: term.hold) { term.validUntil }, through: ending, live)
            #expect(!handle.isLeader && recorder.begun.values.isEmpty)
        }
    }

    @Test("A singleton is the leader from the start of its body until it resigns", arguments: [false, true])
    func singletonIsLeader(ownsSessions: Bool) async throws {
        try await Live.run { live in
            let singleton =
                ownsSessions
                ? Singleton(connectedTo: LiveServer.servers, at: live.path)
                : Singleton(try await live.connect(), at: live.path)
            #expect(!singleton.isLeader)
            try await singleton.run { term in
                #expect(singleton.isLeader)
                await term.resign()
                #expect(!singleton.isLeader)
            }
            #expect(!singleton.isLeader)
        }
    }
}
