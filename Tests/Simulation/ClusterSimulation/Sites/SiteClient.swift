import ConclaveCore
import ConclaveSession
import ConclaveSimulator
import ConclaveWire

/// A client with the real session machine but no workload of its own. The test supplies its requests.
struct SiteClient: SimulatedClient {
    typealias Model = TreeModel<Int64>

    struct Settings: Sendable {
        /// The ids in its connect string.
        var servers: [Int]
        var allowsReadOnly = false
    }

    let record = WorkloadClient.Record()
    let answeredWrites = 0
    let isFinished = true

    private let settings: Settings
    private(set) var machine: SessionMachine
    private var link: Link?
    private var host = 0
    private var asked: RequestID?
    /// The outcome of the last request, once it is known.
    private(set) var outcome: RequestOutcome?

    /// - Parameter setup: the settings of each client of the run.
    init(_ setup: [Settings], world: inout World) {
        settings = setup[world.process - world.serverCount]
        machine = Self.start(settings, &world)
        act(&world)
    }

    private static func start(_ settings: Settings, _ world: inout World) -> SessionMachine {
        var options = SessionOptions()
        (options.timeoutMilliseconds, options.allowsReadOnly) = (4_000, settings.allowsReadOnly)
        do {
            let servers = try ConnectString(settings.servers.map { "s\($0):2181" }.joined(separator: ","))
            var machine = SessionMachine(options, servers: servers, seed: world.random.next())
            machine.start(now: world.now)
            return machine
        } catch {
            preconditionFailure("the connect string of the run is wrong: \(error)")
        }
    }

    mutating func ask(_ request: ClientRequest, _ world: inout World) {
        (asked, outcome) = (nil, nil)
        do { asked = try machine.submit(request, now: world.now) } catch { outcome = .failed(error) }
        act(&world)
    }

    func finish(world: inout World) {}

    var nextDeadline: Instant { machine.nextDeadline }

    mutating func tick(world: inout World) {
        machine.tick(now: world.now)
        act(&world)
    }

    mutating func dialled(_ link: Link, world: inout World) {
        machine.connected(machine.currentLink, now: world.now)
        act(&world)
    }

    mutating func dialFailed(_ link: Link, world: inout World) { closed(link, world: &world) }

    mutating func closed(_ link: Link, world: inout World) {
        self.link = nil
        machine.connectionLost(machine.currentLink, reason: "closed", now: world.now)
        act(&world)
    }

    mutating func received(_ bytes: Span<UInt8>, on link: Link, world: inout World) {
        machine.received(machine.currentLink, bytes, now: world.now)
        act(&world)
    }

    private mutating func act(_ world: inout World) {
        var (actions, output) = ([SessionAction](), [UInt8]())
        machine.takeActions(into: &actions)
        for action in actions { perform(action, &world) }
        guard actions.isEmpty else { return act(&world) }
        machine.takeOutput(into: &output)
        if let link { world.send(output, on: link) }
        // When the session has ended, begin a new one.
        guard machine.end != nil else { return }
        (machine, asked) = (Self.start(settings, &world), nil)
        act(&world)
    }

    private mutating func perform(_ action: SessionAction, _ world: inout World) {
        switch action {
        case .resolve(let attempt, let address):
            host = ClusterOptions.index(ofHost: address.host)
            machine.resolved(attempt, addresses: 1, now: world.now)
        case .connect:
            if let link { world.close(link) }
            link = world.dial(host, .client)
        case .disconnect: if let link = link.take() { world.close(link) }
        case .complete(let id, let outcome): if id == asked { self.outcome = outcome }
        case .fire, .endWatch, .changed, .holdLapsed, .probe, .check, .kerberos: break
        }
    }
}
