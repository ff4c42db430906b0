public import ConclaveClient
public import ConclaveCore
import ConclaveSystem

/// Service discovery: instances register under a service name, and clients look them up.
///
/// ```swift
/// let services = Services<[String: String]>(client, at: "/services")
/// let registration = try await services.register(
///     ServiceInstance(service: "orders", address: "10.0.0.7", port: 8080, metadata: ["zone": "b"]))
///
/// let orders = services.directory(of: "orders")
/// try await orders.ready()
/// let picker = ServicePicker(orders, .leastUsed)
/// try await picker.withInstance { instance in try await call(instance.address, instance.port) }
/// ```
///
/// - **Guarantee**: a registration is visible until it is released or its session ends. If two registrations use the
///   same id, the later one replaces the earlier one. A ``directory(of:limits:)`` may lag behind the servers.
/// - **Layout**: an ephemeral node `<path>/<service>/<id>` holds the JSON of Curator's `ServiceDiscovery`. Its parents
///   are containers.
/// - **Lost connections**: calls wait until the connection is back. A node that another client deletes is recreated.
/// - **Session loss**: the server removes the node. With an `EnsembleClient` the next session registers again. A
///   `ZooKeeperClient` has only one session, so ``ServiceRegistration/ended()`` reports the loss.
/// - **Cancellation** while registering leaves nothing behind.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: Curator's `ServiceDiscovery`.
public struct Services<Metadata: Codable & Sendable>: Sendable {
    let sessions: any SessionSource
    let path: String
    private let acl: [ACL]
    /// If set, a registration replaces only the nodes of these sessions, and otherwise throws `nodeExists`.
    package var replaceableSessions: Set<SessionID>?

    /// Creates a handle for the services below a path. The first registration creates the path.
    ///
    /// - Parameters:
    ///   - client: the session that registers and looks up instances.
    ///   - path: the parent of the services, which Curator calls the base path.
    ///   - acl: the access control list of new nodes.
    public init(_ client: any SessionSource, at path: String, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.acl = acl
    }

    // MARK: - Registering

    /// Registers an instance until it is released, the handle is dropped or the session is over.
    ///
    /// - Parameters:
    ///   - instance: the instance to register. If it has not been registered before, its
    ///     ``ServiceInstance/registeredDate`` becomes the current time.
    ///   - timeout: how long to try at most; `nil` tries until it is done.
    /// - Throws: `badArguments` if the service name or id is not a valid node name; `deadlineExceeded`, `cancelled`,
    ///   `sessionExpired`, or the error from encoding the metadata or from a request. A failed call leaves no node
    ///   behind.
    public func register(
        _ instance: ServiceInstance<Metadata>, timeout: Duration? = nil
    ) async throws -> ServiceRegistration<Metadata> {
        var instance = instance
        if instance.registeredMilliseconds == 0 {
            instance.registeredMilliseconds = sessions.runtime.wallTime.milliseconds
        }
        try NodeName(instance.service).check(as: "a service", at: path)
        try NodeName(instance.id).check(as: "an instance", at: path)
        let parent = NodePath.text(of: instance.service, below: path)
        let node = NodePath.text(of: instance.id, below: parent)
        let keeper = KeptNode(.instance, sessions, at: node, acl: acl, payload: try instance.configurationBytes())
        try await keeper.begin(by: Deadline(after: timeout, on: sessions.runtime)) {
            replaceableSessions?.contains($0.ephemeralOwner) == false ? .refuse("the id is taken") : .laterWins($0)
        }
        return ServiceRegistration(instance, keeper)
    }

    /// Registers an instance, runs the body, and ends the registration.
    ///
    /// The body is not cancelled if the registration ends early, because a registration, unlike a lock, grants no
    /// exclusive right.
    public func withRegistration<R>(
        _ instance: ServiceInstance<Metadata>, timeout: Duration? = nil,
        _ body: (ServiceRegistration<Metadata>) async throws -> R
    ) async throws -> R {
        let registration = try await register(instance, timeout: timeout)
        do {
            let result = try await OverrunWarning(recipe: .service, path: path).watch(on: sessions.session) {
                try await body(registration)
            }
            await registration.release()
            return result
        } catch {
            await registration.release()
            throw error
        }
    }

    // MARK: - Finding

    /// The names of services that have or had instances, sorted. Cost: one request.
    public func names() async throws(ZooKeeperError) -> [String] {
        try await sessions.ask { client throws(ZooKeeperError) in try await client.childrenIfPresent(of: path) }
    }

    /// The instances of a service that are registered now, in the order of their ids; those that cannot be read as
    /// this type are left out and reported.
    ///
    /// - Cost: one request, and one for each hundred instances.
    public func instances(of service: String) async throws(ZooKeeperError) -> [ServiceInstance<Metadata>] {
        try NodeName(service).check(as: "a service", at: path)
        let parent = NodePath.text(of: service, below: path)
        return try await sessions.ask { client throws(ZooKeeperError) -> [ServiceInstance<Metadata>] in
            let paths = try await client.childrenIfPresent(of: parent).map { NodePath.text(of: $0, below: parent) }
            return zip(paths, try await client.dataOfMany(paths)).compactMap { path, node in
                node.flatMap { client.decode($0.bytes, at: path, of: .service) }
            }
        }
    }

    /// A copy of the instances of a service, which is kept up to date.
    public func directory(of service: String, limits: CacheLimits = CacheLimits()) -> Services<Metadata>.Directory {
        Services.Directory(sessions, at: NodePath.text(of: service, below: path), limits: limits)
    }
}
