import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Dispatch
import Synchronization
import TestLanes
import Testing

@testable import ConclaveClient

/// A task is woken under a lock of its own, which its cancellation holds while a handler asks the client. So a client that woke
/// it under the lock of the session would deadlock, and with it the thread of all sessions.
@Suite("Waking the tasks of a client", .live)
struct TaskWakeupDeadlockTests {
    /// Notes whether another thread could have asked the client while a task was woken.
    private final class Witness: TaskExecutor {
        let client: ZooKeeperClient
        let wasLocked = Atomic(false)
        let idle = Heard<Int>()

        init(_ client: ZooKeeperClient) { self.client = client }

        func enqueue(_ job: consuming ExecutorJob) {
            // Others hold the lock for moments only.
            let end = ContinuousClock.now + .seconds(5)
            while client.driver.state.withLockIfAvailable({ _ in true }) == nil, !wasLocked.load(ordering: .acquiring) {
                if ContinuousClock.now > end { wasLocked.store(true, ordering: .releasing) }
            }
            let job = UnownedJob(job)
            DispatchQueue.global().async {
                job.runSynchronously(on: self.asUnownedTaskExecutor())
                self.idle.put(1)
            }
        }
    }

    @Test(
        "A task that waits for a state change or a disconnection is resumed outside the session's lock",
        arguments: [false, true])
    func outsideOfTheLock(waitsForOutage: Bool) async throws {
        let server = try await ZooKeeperServer.startTemporary()
        let client = try await ZooKeeperClient.connect(to: server.connectString)
        let witness = Witness(client)
        let waiter = Task(executorPreference: witness) {
            if waitsForOutage { return try await client.untilDisconnected() }
            for await state in client.states where state == .suspended { break }
        }
        await witness.idle.until { !$0.isEmpty }
        await server.stop()
        try await waiter.value
        let wasLocked = witness.wasLocked.load(ordering: .acquiring)
        #expect(!wasLocked)
        await client.close()
    }
}
