import ConclaveClient
import ConclaveCore

/// The loop with which a long-lived recipe follows a path across connections and sessions.
final class SessionFollower {
    /// What has happened since the recipe last looked at its path.
    enum Cause {
        case nothing
        case watchRemoved
        case reconnected
        case newSession
    }

    /// The attempt on the current session. It holds the watches that the recipe has set.
    private(set) var attempt: Attempt
    private let sessions: any SessionSource
    private let syncs: Bool
    private let survivesRemovedWatch: Bool
    private let resumes: Bool
    private var cause = Cause.nothing
    private var hasEnded = false

    /// - Parameters:
    ///   - syncs: whether a new connection is synced with the leader. Otherwise a read-only server is good enough.
    ///   - survivesRemovedWatch: whether the recipe looks again if the application removes its watches.
    ///   - resumes: whether ``next(_:)`` works again after an error or a cancellation.
    init(_ sessions: any SessionSource, _ first: Attempt, syncs: Bool, survivesRemovedWatch: Bool, resumes: Bool) {
        (self.sessions, attempt) = (sessions, first)
        (self.syncs, self.survivesRemovedWatch, self.resumes) = (syncs, survivesRemovedWatch, resumes)
    }

    /// Creates the follower of a sequence that reads all its state again at each look.
    convenience init(reading path: String, from sessions: any SessionSource) {
        self.init(sessions, Attempt(sessions.session, path), syncs: false, survivesRemovedWatch: false, resumes: true)
    }

    /// Creates the follower of a recipe that keeps track of members, or is one.
    convenience init(tracking first: Attempt, from sessions: any SessionSource) {
        self.init(sessions, first, syncs: true, survivesRemovedWatch: true, resumes: false)
    }

    var client: ZooKeeperClient { attempt.client }

    /// Calls `look` until it returns a value, and recovers whenever it throws. Returns `nil` if the task is cancelled.
    ///
    /// - Throws: an error that is not recoverable, or the reason why the session ended if there is no next session.
    func next<R>(_ look: (Cause) async throws(ZooKeeperError) -> R?) async throws(ZooKeeperError) -> R? {
        while !hasEnded {
            do throws(ZooKeeperError) {
                if let result = try await look(exchange(&cause, with: .nothing)) { return result }
            } catch {
                do throws(ZooKeeperError) {
                    cause = try await recover(from: error)
                } catch {
                    hasEnded = !resumes
                    if error.code == .cancelled || Task.isCancelled { break }
                    throw error
                }
            }
        }
        return nil
    }

    private func recover(from error: ZooKeeperError) async throws(ZooKeeperError) -> Cause {
        if survivesRemovedWatch, error.code == .noWatcher { return .watchRemoved }
        do throws(ZooKeeperError) {
            try await attempt.recover(from: error, syncs: syncs)
            return .reconnected
        } catch {
            attempt = Attempt(try sessions.successor(of: client, after: error), attempt.path, attempt.acl)
            return .newSession
        }
    }
}
