import ConclaveCore

/// The interface that simulated servers and clients share: connections and deadlines.
///
/// A process is a value that receives events. With each event it gets the `World`, through which it dials, sends,
/// closes and reports observations. The world is its only source of time and of random numbers. The world also issues
/// the link handles, and never reuses one.
package protocol SimulatedProcess {
    /// When the process wants `tick(world:)` to be called, by its own clock.
    ///
    /// This getter is mutating so that it is called in place. A non-mutating requirement would copy the whole process
    /// after every event, although every conforming type implements it with a plain getter.
    var nextDeadline: Instant { mutating get }
    mutating func tick(world: inout World)

    /// Called when a connection that this process dialled has been established.
    mutating func dialled(_ link: Link, world: inout World)
    mutating func dialFailed(_ link: Link, world: inout World)
    mutating func received(_ bytes: Span<UInt8>, on link: Link, world: inout World)
    /// Called when the peer or the network has ended a connection, but not when the process closed it itself.
    mutating func closed(_ link: Link, world: inout World)
    /// Called when a link whose socket was full has room again; see ``World/hasRoom(_:)``.
    mutating func drained(_ link: Link, world: inout World)
}

extension SimulatedProcess {
    package mutating func drained(_ link: Link, world: inout World) {}
}

/// One server with its storage, as the simulator sees it.
///
/// The server queues work for its storage thread with ``World/orderStorage(bytes:)``. When the work is due, the
/// simulator calls `performStorage(world:)`, once for each queued operation and in order. The server touches its disk
/// only in that call and when it starts.
package protocol SimulatedServer: SimulatedProcess {
    /// The settings that all servers of a cluster share.
    associatedtype Setup: Sendable

    /// Starts the server on the disk that its previous incarnation left behind. The server reports what it found with
    /// ``Observation/recovered(through:)``. A server that cannot or will not start calls ``World/stop(_:)``, and the
    /// simulator then takes its disk back as it is.
    init(_ setup: Setup, disk: consuming SimulatedDisk, world: inout World)

    var disk: SimulatedDisk { get set }

    mutating func accepted(_ link: Link, on port: Port, world: inout World)
    /// Carries out the oldest queued storage operation and handles its result.
    mutating func performStorage(world: inout World)
}

/// One client with its workload.
package protocol SimulatedClient: SimulatedProcess {
    associatedtype Setup: Sendable
    /// The reference model that defines the correct answer to each request.
    associatedtype Model: ReferenceModel
    /// A log of what the client did and believed, apart from its requests. It is `Void` unless the client needs one.
    associatedtype Journal: Sendable = Void

    init(_ setup: Setup, world: inout World)

    /// The client's requests and their answers so far.
    var record: ClientRecord<Model.Request, Model.Response, Model.WatchKey> { get }
    /// The number of writes that were answered, with success or with an error. It never decreases.
    var answeredWrites: Int { get }
    /// The number of writes that were sent, or `nil` for a client that always tries to write.
    var sentWrites: Int? { get }

    /// Ends the workload. The client sends only one last write and one last read, whose answers show that all earlier
    /// requests are over.
    mutating func finish(world: inout World)
    /// Whether every request has been answered or abandoned since `finish(world:)`.
    var isFinished: Bool { get }
    /// Describes what the client is still waiting for after `finish(world:)`.
    var unfinished: String { get }

    var journal: Journal { get }
    /// Returns the final journal of a client that is killed at this true time.
    func journal(killedAt time: Int64) -> Journal
    /// Checks what all clients did. It is called at the end of a run in which no other check has failed.
    static func judge(_ testimony: RunEvidence<Self>) -> Verdict
}

extension SimulatedClient {
    package var unfinished: String { "waits for answers" }

    package func journal(killedAt time: Int64) -> Journal { journal }

    package static func judge(_ testimony: RunEvidence<Self>) -> Verdict { Verdict() }
}

extension SimulatedClient where Journal == Void {
    package var journal: Void { () }
}

extension SimulatedClient {
    package var sentWrites: Int? { nil }
}
