import ConclaveClient
import ConclaveCore

/// What stands between being first in the queue and being granted: the delay that a lost hold has left, and the marker
/// that the next hold leaves for the same case.
///
/// The first who finds a marker without its holder writes to it, which dates the finding by the leader's clock: the
/// loss was not later. Whoever has come after that date counts from it, by the dates of the own node and of the
/// marker; whoever was there before waits for the whole delay by the own clock. So the delay is never cut short, if the
/// leaders' clocks do not jump forward.
struct LockDelay {
    /// What a lost hold has left.
    struct Orphan {
        let path: String
        let delayMilliseconds: Int64
    }

    let attempt: Attempt
    /// The own nodes, all made by one transaction.
    let own: [String]
    /// The path of the marker that the next hold leaves, if it is to leave one.
    var marker: String?

    private var client: ZooKeeperClient { attempt.client }

    /// What is left at a path among these children.
    static func orphans(among names: [String], below path: String) -> [Orphan] {
        HoldMarker.orphans(among: names).map {
            Orphan(path: NodePath.text(of: $0.text, below: path), delayMilliseconds: $0.delayMilliseconds)
        }
    }

    /// Waits for what lost holds have left behind, and leaves the marker. Without a hold nothing of that stays.
    func pass(_ orphans: [Orphan]) async throws(ZooKeeperError) -> QueueContender.Outcome {
        do throws(ZooKeeperError) {
            let outcome = try await outcome(orphans)
            if case .lost = outcome, let marker { attempt.removePersistent(marker) }
            return outcome
        } catch {
            if let marker, !error.isSessionOver { attempt.removePersistent(marker) }
            throw error
        }
    }

    private func outcome(_ orphans: [Orphan]) async throws(ZooKeeperError) -> QueueContender.Outcome {
        var (left, areOver, isMarked) = (orphans, false, false)
        while true {
            do throws(ZooKeeperError) {
                if !left.isEmpty, !areOver {
                    guard let rest = try await rest(of: &left) else { return .lost }
                    if rest > .zero {
                        // It has dated the finding.
                        if attempt.isTry { return .busy }
                        guard try await attempt.watchExists(own[0]) != nil else { return .lost }
                        guard try await attempt.wait(upTo: rest) == nil else { continue }
                        areOver = true
                    }
                }
                if isMarked {
                    guard try await client.exists(own[0]) != nil else { return .lost }
                } else {
                    // All in one transaction that the own nodes must survive.
                    var operations: [WriteOperation] = own.map { .check($0) } + left.map { .delete($0.path) }
                    if let marker { operations.append(.create(marker, [], mode: .persistent, acl: attempt.acl)) }
                    try await client.transaction(operations)
                    (left, isMarked) = ([], true)
                }
                if try await attempt.isWindowOpen() { return .first }
            } catch {
                switch error.code {
                case .noNode:
                    // Somebody else has cleared one of the markers, or a transaction of ours whose answer was lost.
                    guard let cleared = left.firstIndex(where: { $0.path == error.path }) else { return .lost }
                    left.remove(at: cleared)
                    areOver = true
                // By a transaction of ours whose answer was lost.
                case .nodeExists: (left, isMarked) = ([], true)
                default: try await attempt.recover(from: error)
                }
            }
        }
    }

    /// How long it is until all delays are over; `nil` if the own node has gone.
    private func rest(of left: inout [Orphan]) async throws(ZooKeeperError) -> Duration? {
        while true {
            let readings = try await client.read([.data(own[0])] + left.map { .data($0.path) })
            guard case .data(let node)? = readings.first else { return nil }
            var (there, milliseconds): ([Orphan], Int64) = ([], 0)
            var undated: String?
            for (orphan, reading) in zip(left, readings.dropFirst()) {
                guard case .data(let found) = reading else { continue }
                there.append(orphan)
                if found.stat.version == 0 { undated = orphan.path }
                // By transactions, not by dates: who was there before the date has to wait for all of it, also if the
                // clock has been set back meanwhile.
                let isLater = node.stat.czxid > found.stat.mzxid
                let passed = isLater ? max(0, node.stat.ctime - found.stat.mtime) : 0
                milliseconds = max(milliseconds, orphan.delayMilliseconds - passed)
            }
            left = there
            guard let undated else { return .milliseconds(milliseconds) }
            do throws(ZooKeeperError) {
                try await client.setData(at: undated, to: [], version: 0)
            } catch let error where error.code == .badVersion || error.code == .noNode {
                // Somebody else has dated or cleared it.
            }
        }
    }
}
