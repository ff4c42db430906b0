import ConclaveSystem
import TestLanes
import Testing

@testable import RecipesEmbedded

/// Three replicas of an embedded ensemble, each running as a task of the test process.
final class Replicas {
    static let secret = "the-first-secret-of-the-test"

    var members: [String]
    /// Changes the options of the replicas that start from now on.
    var configure: (inout EmbeddedEnsembleOptions) -> Void = { _ in }
    private(set) var clients: [Int: EnsembleClient] = [:]
    private(set) var events: [Int: Heard<ServerEvent>] = [:]
    private let folder: TemporaryDirectory
    private var ports: [[ReservedPort]]
    private var tasks: [Int: Task<Void, Never>] = [:]

    static func run(_ body: (Replicas) async throws -> Void) async throws {
        let replicas = try Replicas()
        defer { replicas.folder.remove() }
        do {
            try await body(replicas)
        } catch {
            await replicas.stopAll()
            throw error
        }
        await replicas.stopAll()
    }

    private init() throws {
        folder = try TemporaryDirectory(prefix: "embedded")
        ports = try (0..<3).map { _ in try Self.consecutivePorts() }
        members = ports.map { "127.0.0.1:\($0[0].number)" }
        // Outside Linux, a reserved port is held by a listening socket, which has to make way for the server.
        for port in ports.joined() { port.lend() }
    }

    func directory(_ index: Int) -> String { "\(folder.path)/\(index)" }

    /// Reserves the ports of a further member, and returns its entry.
    func newEntry() throws -> String {
        let reserved = try Self.consecutivePorts()
        ports.append(reserved)
        for port in reserved { port.lend() }
        return "127.0.0.1:\(reserved[0].number)"
    }

    /// Starts a replica, and returns its client as soon as its body runs.
    ///
    /// - Parameter listener: is called with each event of the replica, even before its body runs.
    @discardableResult
    func start(
        _ index: Int, secret: String = Replicas.secret, alternate: String? = nil,
        role: EmbeddedEnsembleOptions.Role? = nil, listener: @escaping @Sendable (ServerEvent) -> Void = { _ in }
    ) async throws -> EnsembleClient {
        let (heard, started) = (Heard<ServerEvent>(), OneShot<Result<EnsembleClient, any Error>>())
        var options = EmbeddedEnsembleOptions(
            role: role ?? .member(members[index]), alternateSecret: alternate,
            client: .init(sessionTimeout: .seconds(60), connectTimeout: .seconds(120)))
        options.onEvent = { event in
            heard.put(event)
            listener(event)
        }
        configure(&options)
        let task = Task { [members, options, path = directory(index)] in
            do {
                try await withEmbeddedEnsemble(members: members, dataDirectory: path, secret: secret, options: options)
                {
                    started.fire(.success($0))
                    try await OneShot<Void>().wait()
                }
            } catch {
                started.fire(.failure(error))
            }
        }
        let client = try await started.wait().get()
        (tasks[index], clients[index], events[index]) = (task, client, heard)
        return client
    }

    func startAll() async throws {
        for index in members.indices { try await start(index) }
        try await untilReady()
    }

    func untilReady() async throws { try await until { clients.values.allSatisfy(\.isLocalMemberReady) } }

    func stop(_ index: Int) async {
        let task = tasks.removeValue(forKey: index)
        clients[index] = nil
        task?.cancel()
        await task?.value
    }

    func stopAll() async { for index in tasks.keys { await stop(index) } }

    private static func consecutivePorts() throws -> [ReservedPort] {
        try UnsharedPort.take(count: 3) { first in try (first..<first + 3).map { try ReservedPort($0) } }
    }
}
