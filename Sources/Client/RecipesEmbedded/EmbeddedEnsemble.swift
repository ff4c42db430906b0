public import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// Runs one server of an ensemble inside this process, and runs `body` with a client of that ensemble.
///
/// Prefer this function to `withEnsembleClient` if your service has at least three replicas with stable host names and
/// disks, and you do not want to operate separate servers.
///
/// ```swift
/// try await withEmbeddedEnsemble(
///     members: ["shop-0.shop", "shop-1.shop", "shop-2.shop"], dataDirectory: "/var/lib/shop", secret: secret
/// ) { ensemble in
///     try await Singleton(ensemble, at: "/billing").run { term in try await bill(term.token) }
/// }
/// ```
///
/// Every replica of the service makes the same call. The body starts as soon as the local server has loaded its data,
/// and its calls wait for a quorum. The first quorum needs all members, and later ones need a majority. Until the client
/// has logged in, only a timeout that you have chosen ends that wait.
///
/// If the replica's previous process still holds its files or ports, the call first waits for up to 20 seconds.
///
/// When the body ends, the client releases its locks and closes, and then the server stops. If the server's disk
/// fails, only the server stops: it reports the event `failed`, and the client continues with the other members. The
/// server is then started again, with pauses that grow from one second to 30.
/// `docs/library/Embedding.md` explains how to deploy such a service.
///
/// - Parameters:
///   - members: the replicas that run a server, in any order, each as `host` or `host:port`. A member uses its port,
///     2181 by default, and the next two. List three or five members; the limit is seven. A changed list takes effect
///     once it has been deployed to the members.
///   - dataDirectory: a directory that belongs to this replica alone and survives restarts. It is created if necessary.
///     A relative path refers to the working directory at the time of this call.
///   - secret: the password with which members and clients authenticate each other. It needs at least 16 characters,
///     not counting whitespace at its end, which is ignored. It may be `nil` only if all ports are on loopback.
///   - options: this replica's role, its logging hook, and settings for the client and the server.
///   - stopsOnSignal: whether SIGTERM and SIGINT cancel the body, as in `withEnsembleClient`. Otherwise the call
///     handles no signal.
///   - body: the service, which runs with the caller's actor isolation.
/// - Throws: what the body throws, except for a cancellation that a signal has caused. Before the body runs, the call
///   throws `badConfiguration` for invalid arguments, a port that stays in use or data that has moved to dedicated
///   servers, `badArguments` for invalid client options, and `storageFailure` if the data directory cannot be set up or
///   stays in use.
public func withEmbeddedEnsemble(
    members: [String], dataDirectory: String, secret: String?, options: EmbeddedEnsembleOptions = .init(),
    stopsOnSignal: Bool = false, _ body: (EnsembleClient) async throws -> Void
) async throws {
    let absolute = { (path: String) in path.isEmpty ? path : FileDisk.absolute(path) }
    let plan = try ReplicaPlan(
        members: members, dataDirectory: absolute(dataDirectory), secret: secret,
        options: options.mappingPaths(absolute),
        hostName: ProcessEnvironment.hostName)
    let replica = EmbeddedReplica(plan, options: options)
    guard stopsOnSignal else { return try await replica.run(body) }
    try await runUntilSignal { try await replica.run(body) }
}

extension EnsembleClient {
    /// Whether this replica's client has logged in, and its own server has caught up and is part of a quorum. Answer
    /// your readiness probe with it, so that a rollout does not stop the next replica too early.
    ///
    /// A replica that runs no server is ready from its first login until a server refuses its secret. The value is
    /// always `true` for a client that does not come from `withEmbeddedEnsemble`.
    public var isLocalMemberReady: Bool { replica?.isReady() ?? true }
}
