import ConclaveClient
import ConclaveCore

/// Enforces lock delays for a contender that has reached the front of the queue. It waits out the delays of lost holds,
/// and creates the marker that delays the next holder if this hold is lost too.
///
/// The first contender to find a marker without its holder writes to the marker. The write gives it a timestamp from
/// the leader's clock that is no earlier than the loss. A contender that joined after that write subtracts the time
/// between the timestamp and the creation of its own node. A contender that joined earlier waits for the whole delay on
/// its own clock. So the delay is never cut short, unless a leader's clock jumps forward.
struct LockDelay {
    /// The marker that a lost hold has left behind.
    struct Orphan {
        let path: String
        let delayMilliseconds: Int64
    }

    private enum Phase {
        /// The delays of the lost holds may still be running.
        case waiting
        /// The delays are over, and their markers have to make way for this hold's.
        case swapping
        case marked
    }

    let attempt: Attempt
    /// The paths of the contender's nodes, all created by one transaction.
    let own: [String]
    /// The path of the marker to create for this contender's hold, or `nil` if the hold has no lock delay.
    var marker: String?

    private var client: ZooKeeperClient { attempt.client }

    /// Returns the markers of lost holds among `names`, which are the children of `path`.
    static func orphans(among names: [String], below path: String) -> [Orphan] {
        HoldMarker.orphans(among: names).map {
            Orphan(path: NodePath.text(of: $0.text, below: path), delayMilliseconds: $0.delayMilliseconds)
        }
    }

    /// Waits out the delays of `orphans`, deletes them and creates this hold's marker. If the contender does not get
    /// the lock, its marker is deleted again.
    func pass(_ orphans: [Orphan]) async throws(ZooKeeperError) -> LockContender.Outcome {
        do throws(ZooKeeperError) {
            let outcome = try await outcome(orphans)
            if case .lost = outcome, let marker { attempt.removePersistent(marker) }
            return outcome
        } catch {
            if let marker, !error.isSessionOver { attempt.removePersistent(marker) }
            throw error
        }
    }

    private func outcome(_ orphans: [Orphan]) async throws(ZooKeeperError) -> LockContender.Outcome {
        var (left, phase) = (orphans, Phase.waiting)
        while true {
            do throws(ZooKeeperError) {
                if phase == .waiting, !left.isEmpty {
                    guard let rest = try await rest(of: &left) else { return .lost }
                    if rest > .zero {
                        // A non-blocking attempt gives up. The marker has its timestamp, so the delay is now running.
                        if attempt.isTry { return .busy }
                        guard try await attempt.watchExists(own[0]) != nil else { return .lost }
                        guard try await attempt.wait(upTo: rest) == nil else { continue }
                        phase = .swapping
                    }
                }
                if phase == .marked {
                    guard try await client.exists(own[0]) != nil else { return .lost }
                } else {
                    // Swap the markers in one transaction, which fails if one of the contender's nodes is gone.
                    var operations: [WriteOperation] = own.map { .check($0) } + left.map { .delete($0.path) }
                    if let marker { operations.append(.create(marker, [], mode: .persistent, acl: attempt.acl)) }
                    try await client.transaction(operations)
                    (left, phase) = ([], .marked)
                }
                if try await attempt.isWindowOpen() { return .first }
            } catch {
                switch error.code {
                case .noNode:
                    // A missing marker was deleted by another client, or by an earlier try whose reply was lost.
                    guard let cleared = left.firstIndex(where: { $0.path == error.path }) else { return .lost }
                    left.remove(at: cleared)
                    phase = .swapping
                // An earlier try, whose reply was lost, has already created this hold's marker.
                case .nodeExists: (left, phase) = ([], .marked)
                default: try await attempt.recover(from: error)
                }
            }
        }
    }

    /// Returns the time until all delays are over, or `nil` if the contender's node is gone. It also timestamps new
    /// markers and drops deleted ones from `left`.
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
                // Compare zxids rather than times. A contender that joined before the timestamp must wait for the whole
                // delay, even if the leader's clock has been set back since.
                let isLater = node.stat.czxid > found.stat.mzxid
                let passed = isLater ? max(0, node.stat.ctime - found.stat.mtime) : 0
                milliseconds = max(milliseconds, orphan.delayMilliseconds - passed)
            }
            left = there
            guard let undated else { return .milliseconds(milliseconds) }
            do throws(ZooKeeperError) {
                try await client.setData(at: undated, to: [], version: 0)
            } catch let error where error.code == .badVersion || error.code == .noNode {
                // Another client has timestamped or deleted the marker.
            }
        }
    }
}
