import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The learners that replicate from this server: a leader's followers and observers, or the observers that a follower
/// serves.
struct LearnerHub: Sendable {
    var machine: LeaderMachine
    private var links: [LinkID] = []

    init(_ machine: LeaderMachine) { self.machine = machine }

    /// Lets a caller mutate an optional hub in place, without copying it.
    mutating func update(_ body: (inout LearnerHub) -> Void) { body(&self) }

    mutating func accept(_ link: LinkID, now: Instant) {
        links.append(link)
        machine.learnerConnected(link, now: now)
    }

    mutating func closed(_ link: LinkID, now: Instant) {
        links.removeAll { $0 == link }
        machine.learnerClosed(link, now: now)
    }

    mutating func tell(_ progress: Snapshotter.Progress, now: Instant) {
        switch progress {
        case .moved: break
        case .began(let links, let zxid): for link in links { machine.snapshotReady(link, zxid: zxid, now: now) }
        case .sent(let links): for link in links { machine.snapshotSent(link, now: now) }
        }
    }

    /// Performs the actions that are the same for a leader and a relaying follower. The caller handles all other
    /// actions.
    mutating func perform(_ action: LeaderAction, _ member: inout Member) {
        switch action {
        case .send(let link, let bytes): member.actions.append(.link(.send(link, bytes)))
        case .sendLater(let link, let bytes): member.actions.append(.link(.sendLater(link, bytes)))
        case .close(let link, let end):
            links.removeAll { $0 == link }
            member.storage.cancelLogReads(of: link)
            member.close(link, "\(end)")
            if case .unrelatedData(let server) = end { member.met(nil, of: server) }
        case .needSnapshot(let link):
            member.snapshots.send(to: link)
            member.server.metrics.snapshotNeeded(by: link, among: links)
        case .needHistory(let link, let after, let through, let isFirst):
            let bytes = member.server.tree.snapshotBytes
            member.storage.readHistory(
                .init(link: link, after: after, through: through, isFirst: isFirst, treeBytes: bytes))
        case .touched(_, let touches): member.server.touched(touches, at: member.moment)
        case .log(let event): member.actions.append(.log(event))
        case .saveAcceptedEpoch, .saveCurrentEpoch, .saveClaim, .adopt, .activate, .commit, .forwarded, .revalidate,
            .synchronised, .standAside, .stepDown:
            break
        }
    }

    func end(_ member: inout Member) {
        for link in links { member.close(link, "the role has ended") }
        member.storage.cancelLogReads(of: nil)
    }
}
