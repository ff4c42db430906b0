import ConclaveCore
import ConclaveSimulator

/// A release that asked the servers to announce it before its commit, as it left its client.
struct SentRelease: Sendable {
    let node: String
    let session: SessionID
    let cxid: Int32
    let moment: UInt64
    /// The last zxid that the ensemble had committed, which no process knows.
    let committed: Zxid
}

/// A holder that begins before its predecessor's release is committed has seen every transaction that was committed
/// before that release was sent, and every earlier write of the releasing session.
///
/// ``WireWitness`` checks that the holder's session never returns to an older state. Source: `Safety.md`, "The early
/// hand-over".
struct EarlyHandOvers: RecipeJudge {
    static let name = "early hand-over: the next holder reads all that came before the release"

    static func check(_ run: RecipeRun) -> String? {
        for (release, next) in pairs(run) {
            let (node, seen) = (next.holding.node, next.seenAt)
            let write = run.committed.last {
                $0.kind == .request && $0.session == release.session && $0.cxid < release.cxid
            }
            if let write, seen < write.zxid {
                return "\(node) held at \(seen), ahead of the write \(write.zxid) of the holder of \(release.node)"
            }
            if seen < release.committed {
                return "\(node) held at \(seen), but \(release.node) was released after \(release.committed)"
            }
        }
        return nil
    }

    /// Returns each early release with each conflicting hold that began while the released node still existed.
    static func pairs(_ run: RecipeRun) -> [(release: SentRelease, next: RecipeRun.Hold)] {
        run.holds.enumerated().flatMap { index, old -> [(release: SentRelease, next: RecipeRun.Hold)] in
            guard let release = run.earlyReleases[old.holding.node] else { return [] }
            let end = run.end(of: old)
            return run.holds[(index + 1)...].filter {
                $0.seenAt < end && release.moment < $0.moment && old.excludes($0)
            }
            .map { (release, $0) }
        }
    }

    /// The number of early grants, and of those whose predecessor's release was never committed.
    static func tallies(_ run: RecipeRun) -> [String: Int] {
        let releases = pairs(run).map(\.release)
        let lost = releases.count { release in
            !run.committed.contains { $0.session == release.session && $0.cxid == release.cxid }
        }
        return ["early grants": releases.count, "early grants after a lost release": lost]
    }
}
