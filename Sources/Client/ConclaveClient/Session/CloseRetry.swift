import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Synchronization

/// Ends a session on the servers after its client was closed without a reply, for example during an election or
/// on a connection that has gone silent. Otherwise the session would keep its locks until it expires.
///
/// Each attempt resumes the session with a new driver and closes it again. The original driver has ended by then, so
/// the program's calls and holds end without delay, and none of its queued requests is sent.
final class CloseRetry: Sendable {
    /// The time for all attempts together.
    private static let timeLimit = Duration.seconds(2)
    /// The time from the original close until the last attempt must have ended.
    private static let totalTimeLimit = Duration.seconds(3)
    /// The number of attempts. Within an attempt, the driver tries all servers with its usual backoff.
    private static let attemptLimit = 3

    /// How long a close waits on a connection that answers nothing. The rest of the time is left for the attempts.
    private static let silenceLimit = Duration.seconds(1)

    /// Concurrent callers share this task, which also keeps their cancellation away from the attempts.
    private let attempts = Mutex<Task<Bool, Never>?>(nil)

    /// Closes a driver, and gives up its connection if that stops answering and the close can be repeated on another.
    ///
    /// Requests in flight are lost with the connection. They therefore get extra time for their upload, and are never
    /// given up early for another connection to the same server.
    static func close(_ driver: SessionDriver, through access: SessionAccess) async {
        let runtime = driver.runtime
        // The close request will be in flight too.
        let inFlight = driver.state.withLock { $0.machine.sentCount } + 1
        let watchdog = Task.detached(executorPreference: runtime.executor) {
            var unanswered = inFlight
            while true {
                try await runtime.sleep(for: silenceLimit)
                let upload = driver.state.withLock { $0.machine.uploadMilliseconds }
                if upload > 0 { try await runtime.sleep(for: .milliseconds(upload)) }
                let (left, mayRepeat) = driver.state.withLock { ($0.machine.sentCount, $0.closedWhileAliveAt != nil) }
                guard mayRepeat else { return }
                if left >= unanswered, try left <= 1 || ConnectString(access.servers).hosts.count > 1 {
                    return abandon(driver)
                }
                unanswered = left
            }
        }
        defer { watchdog.cancel() }
        await driver.close()
    }

    /// Tries to end the session of a driver that has been closed.
    ///
    /// - Returns: whether a server has confirmed that the session is over.
    func endSession(of driver: SessionDriver, through access: SessionAccess) async -> Bool {
        guard let closedAt = driver.state.withLock({ $0.closedWhileAliveAt }),
            let runtime = driver.runtime.runtimeForClosing()
        else { return false }
        let rest = Self.totalTimeLimit - driver.runtime.sessionNow.duration(since: closedAt)
        let deadline = runtime.now.advanced(by: min(Self.timeLimit, rest))
        let ticket = driver.ticket
        return await attempts.withLock { attempts in
            if let attempts { return attempts }
            let task = Task.detached(executorPreference: runtime.executor) {
                await Self.end(ticket, through: access, startingOn: runtime, before: deadline)
            }
            attempts = task
            return task
        }.value
    }

    /// Tries to end an ``AbandonedSession``, on the same network as `runtime`.
    ///
    /// - Returns: whether a server has confirmed that the session is over.
    static func end(_ ticket: SessionTicket, through access: SessionAccess, beside runtime: any ClientRuntime) async
        -> Bool
    {
        guard let first = runtime.runtimeForClosing() else { return false }
        return await end(ticket, through: access, startingOn: first, before: first.now.advanced(by: timeLimit))
    }

    private static func end(
        _ ticket: SessionTicket, through access: SessionAccess, startingOn first: any ClientRuntime,
        before deadline: Instant
    ) async -> Bool {
        var options = access.options
        options.resume = ticket
        for runtime in sequence(first: first, next: { $0.runtimeForClosing() }).prefix(attemptLimit) {
            // The options were valid before. If a TLS file has become unreadable since, the session must expire.
            guard runtime.now < deadline,
                let client = try? ZooKeeperClient(connectingTo: access.servers, options: options, on: runtime)
            else { return false }
            let driver = client.driver
            let timer = Task.detached(executorPreference: runtime.executor) {
                try await runtime.sleep(until: deadline)
                abandon(driver)
            }
            defer { timer.cancel() }
            // Servers accept connections even during an election. If none does, waiting only delays the shutdown.
            driver.outage.observe { [weak driver] in
                if let driver, !driver.state.withLock({ $0.hasOpenedConnection }) { abandon(driver) }
            }
            guard await client.isConnectedAgain() else { return client.state == .expired }
            await close(driver, through: access)
            if !driver.isCloseUnconfirmed { return true }
        }
        return false
    }

    private static func abandon(_ driver: SessionDriver) {
        driver.runtime.submit { driver.handle { $0.abandon(reason: "no server has confirmed the close") } }
    }
}
