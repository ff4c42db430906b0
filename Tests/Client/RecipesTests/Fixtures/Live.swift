import ConclaveClient
import ConclaveCore
import Synchronization
import VirtualTime

@testable import Recipes

extension Result where Success == Void, Failure == any Error {
    fileprivate init(_ body: () async throws -> Void) async {
        do { self = .success(try await body()) } catch { self = .failure(error) }
    }
}

/// The sessions and the path of one test: closed and deleted when it ends.
final class Live: Sendable {
    /// The timeout of a session whose end a test waits for. On a busy machine, a shorter session can expire while the
    /// test is still setting up.
    static let shortSessionTimeout = Duration.seconds(6)

    let path: String
    private let clients = Mutex<[ZooKeeperClient]>([])

    private init() {
        path = "/recipes-" + LiveServer.uniqueName()
    }

    /// Runs the body and cleans up after it.
    static func run(_ body: @Sendable (Live) async throws -> Void) async throws {
        let live = Live()
        let result = await Result { try await body(live) }
        let clients = live.clients.withLock { $0 }
        for client in clients {
            // A client that the test has cut off would wait a whole session timeout for its repairs.
            if client.lacksConnection { await client.driver.close() }
            await client.close()
        }
        if let cleaner = try? await ZooKeeperClient.connect(to: LiveServer.servers) {
            try? await cleaner.deleteSubtree(live.path)
            await cleaner.close()
        }
        try result.get()
    }

    /// Creates the test's path and returns it, for use as the chroot of a connect string.
    func chroot() async throws -> String {
        let client = try await connect()
        try await client.ensurePath(path)
        return path
    }

    /// Returns the children of the test's path, or none if the server has already removed that node as an empty container.
    func names(with client: ZooKeeperClient) async throws -> [String] {
        do {
            return try await client.children(of: path).names
        } catch {
            guard error.code == .noNode else { throw error }
            return []
        }
    }

    /// A new session.
    func connect(
        to servers: String = LiveServer.servers, options: ZooKeeperClient.Options = .init()
    ) async throws -> ZooKeeperClient {
        let client = try await ZooKeeperClient.connect(to: servers, options: options)
        clients.withLock { $0.append(client) }
        return client
    }

    /// Ends the session of a client at the server, as an expiry would: another connection takes it over and closes it.
    ///
    /// The client notices that its connection was taken and may take the session back before it is closed, so this is
    /// repeated until the server does not know the session any more.
    static func expire(_ client: ZooKeeperClient) async throws {
        try await ClientStep.$observer.withValue(nil) {
            var options = ZooKeeperClient.Options()
            options.resume = client.ticket
            while true {
                do {
                    await (try await ZooKeeperClient.connect(to: LiveServer.servers, options: options)).close()
                } catch let error as ZooKeeperError where error.code == .sessionExpired {
                    return
                }
            }
        }
    }

    /// Sends requests until one tells the client that its session is over, so that no test waits for the next ping.
    static func poke(_ client: ZooKeeperClient) async {
        while true {
            do {
                _ = try await client.exists("/")
            } catch let error where error.isSessionOver {
                return
            } catch {
                if error.code == .cancelled { return }
                guard await client.isConnectedAgain() else { return }
            }
        }
    }

    /// Waits until the path has exactly `count` contenders.
    static func waitUntil(_ count: Int, contendAt path: String, with client: ZooKeeperClient) async throws {
        while let change = try await changeUnless(count, contendAt: path, with: client) {
            _ = try await change.fired()
        }
    }

    private static func changeUnless(
        _ count: Int, contendAt path: String, with client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Watch? {
        let parent = try await client.watchExists(path)
        guard parent.stat != nil else { return parent.change }
        let look = try await client.watchChildren(of: path)
        return look.children.names.count(where: { ContenderName($0) != nil }) == count ? nil : look.change
    }
}

/// A value that a test's tasks share under a mutex.
final class Shared<Value: Sendable>: Sendable {
    private let state: Mutex<Value>

    init(_ value: Value) { state = Mutex(value) }

    var value: Value { state.withLock { $0 } }

    func change<R: Sendable>(_ body: @Sendable (inout Value) -> R) -> R {
        state.withLock { value in body(&value) }
    }
}

/// Runs an action at the client's nth step. Sending a request is one step, and receiving its reply is another.
final class StepTrigger: Sendable {
    private let state = Mutex((count: 0, target: 0))
    private let action: @Sendable () async -> Void

    init(at target: Int, _ action: @escaping @Sendable () async -> Void) {
        state.withLock { $0.target = target }
        self.action = action
    }

    /// How many steps there were.
    var steps: Int { state.withLock { $0.count } }

    /// Whether the step was reached.
    var hasFired: Bool { state.withLock { $0.count >= $0.target } }

    func step() async {
        let isNow = state.withLock { state in
            state.count += 1
            return state.count == state.target
        }
        if isNow { await action() }
    }

    /// Runs a body under the trigger.
    func observe<R>(_ body: () async throws -> R) async rethrows -> R {
        try await ClientStep.$observer.withValue({ [self] _ in await step() }) { try await body() }
    }
}
