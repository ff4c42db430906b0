import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// In real time, a busy machine can let a call give up before it has learned its place.
@Suite("Calls that give up behind a slow holder", .virtual)
struct SlowHolderTests {
    enum Recipe: CaseIterable {
        case lock, firstCome, multi, reader, writerBehindReaders, semaphore

        func hold(at path: String, with client: ZooKeeperClient) async throws -> [LockGrant] {
            let shared = ReadWriteLock(client, at: path)
            return switch self {
            case .reader: [try await shared.acquireWrite()]
            case .writerBehindReaders: [try await shared.acquireRead(), try await shared.acquireRead()]
            case .lock, .firstCome, .multi, .semaphore: [try await acquire(at: path, with: client, timeout: nil)]
            }
        }

        func acquire(at path: String, with client: ZooKeeperClient, timeout: Duration?) async throws -> LockGrant {
            switch self {
            case .lock: try await DistributedLock(client, at: path).acquire(timeout: timeout)
            case .firstCome: try await DistributedLock(client, at: path, order: .firstCome).acquire(timeout: timeout)
            case .multi: try await MultiLock(client, at: [path + "/a", path + "/b"]).acquire(timeout: timeout)
            case .reader: try await ReadWriteLock(client, at: path).acquireRead(timeout: timeout)
            case .writerBehindReaders: try await ReadWriteLock(client, at: path).acquireWrite(timeout: timeout)
            case .semaphore: try await DistributedSemaphore(client, at: path, limit: 1).acquire(timeout: timeout)
            }
        }
    }

    @Test(
        "Calls that time out behind a holder of any session do not hold back the calls for which it ends in time",
        arguments: Recipe.allCases, [false, true])
    func slowTurn(_ recipe: Recipe, isHolderLocal: Bool) async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            let holder = isHolderLocal ? client : try await live.connect()
            let grants = try await startTask { try await recipe.hold(at: live.path, with: holder) }.value
            var calls: [Task<Bool, any Error>] = []
            for _ in 0..<50 {
                calls.append(
                    startTask {
                        let grant = try? await recipe.acquire(at: live.path, with: client, timeout: .seconds(1))
                        await grant?.release()
                        return grant != nil
                    })
                try await client.runtime.sleep(for: .milliseconds(40))
            }
            for grant in grants { await grant.release() }
            var outcomes: [Bool] = []
            for call in calls { outcomes.append(try await call.value) }
            guard TestClock.isVirtual else { return }
            #expect(!outcomes.prefix(20).contains(true))
            #expect(!outcomes.suffix(20).contains(false))
            #expect(!recorder.recipes.values.contains { $0.level == .warning })
        }
    }
}
