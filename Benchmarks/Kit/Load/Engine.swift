import ConclaveCore
import ConclaveSystem
import ConclaveTLS

/// Puts a workload on a server for a time and counts the replies. It uses one thread and one poller.
///
/// In each turn there is one recv(2) and one send(2) per connection, so the requests that follow a batch of replies are
/// sent together.
package struct Engine: Sendable {
    package var address: SocketAddress
    /// For workloads at a secure port.
    package var tls: TLSContext?
    /// Whether the server is Redis; see ``Catalogue/atRedis``.
    package var isRedis = false
    package var server: ServerProcess?
    package var warmUpMilliseconds: Int64
    package var measuredMilliseconds: Int64
    /// The requests per second, which are sent whether or not earlier ones are answered. If this is `nil`, each answer
    /// triggers the next request.
    package var rate: Double?
    /// With a fixed rate, how long to wait for answers after the end. Requests that are still unanswered then count as
    /// failed.
    var patienceMilliseconds: Int64 = 10_000
    /// A pipelined run without a fixed rate goes on after its time until it has counted this many answers. Tests set
    /// it, because a stalled machine may deliver no answer within their short runs.
    var minimumAnswers = 0

    /// - Parameter server: the processes whose processor time and memory are measured too.
    package init(
        address: SocketAddress, server: ServerProcess?, warmUpMilliseconds: Int64, measuredMilliseconds: Int64,
        rate: Double? = nil
    ) {
        self.address = address
        self.server = server
        self.warmUpMilliseconds = warmUpMilliseconds
        self.measuredMilliseconds = measuredMilliseconds
        self.rate = rate
    }

    func run(_ workload: inout some Workload) throws -> Measurement {
        let preparing = try LoadConnection(index: -1, to: address, tls: tls, isRedis: isRedis)
        try workload.prepare(preparing)
        var run = try LoadRun(self, connections: workload.connections)
        defer { run.close() }
        if let rate {
            try openLoop(&workload, &run, rate: rate)
        } else {
            try closedLoop(&workload, &run)
        }
        return try run.measurement()
    }

    /// Awaits exactly `count` sets on one connection after `start`, and a tenth as many before it to warm up.
    package func awaitWrites<R>(_ count: Int, after start: () throws -> R) throws -> R {
        func perform(_ workload: some Workload) throws -> R {
            var workload = workload
            try workload.prepare(try LoadConnection(index: -1, to: address, tls: tls, isRedis: isRedis))
            let lane = try LoadConnection(index: 0, to: address, tls: tls, isRedis: isRedis)
            try lane.waitInReceive()
            func write() throws {
                workload.send(on: lane, at: 0)
                try lane.sendWaiting()
                while lane.inFlight > 0 {
                    try lane.receive { _ = (try lane.answered(), try workload.received($0, on: lane)) }
                }
            }
            for _ in 0..<count / 10 { try write() }
            let started = try start()
            for _ in 0..<count { try write() }
            return started
        }
        if isRedis { return try perform(RedisWorkload(.set, connections: 1, depth: 1)) }
        return try perform(SetWorkload(connections: 1, depth: 1))
    }

    /// Keeps as many requests in flight as the workload asks for, by sending a new request for every reply.
    private func closedLoop(_ workload: inout some Workload, _ run: inout LoadRun) throws {
        var now = SystemClock.now().nanoseconds
        let begin = now + warmUpMilliseconds * 1_000_000
        let end = begin + measuredMilliseconds * 1_000_000
        for lane in run.lanes {
            for _ in 0..<workload.depth { workload.send(on: lane, at: now) }
            try run.flush(lane)
        }
        // With one request in flight on one connection, block in recv(2). The poller would only add to the generator's
        // overhead.
        if run.lanes.count == 1, workload.depth == 1 {
            return try awaitedLoop(run.lanes[0], begin, end, &workload, &run)
        }
        while now < end || run.histogram.count + run.failures.count < minimumAnswers {
            try run.poller.wait(until: Instant(nanoseconds: now + 1_000_000_000))
            now = SystemClock.now().nanoseconds
            if now >= begin { run.begin(at: now) }
            for index in 0..<run.poller.eventCount {
                let lane = run.lane(of: index)
                let room = try run.receive(on: lane, now: now, &workload)
                for _ in 0..<room { workload.send(on: lane, at: now) }
                try run.flush(lane)
            }
        }
        run.end(at: now)
    }

    private func awaitedLoop(
        _ lane: LoadConnection, _ begin: Int64, _ end: Int64, _ workload: inout some Workload, _ run: inout LoadRun
    ) throws {
        try lane.waitInReceive()
        var now = SystemClock.now().nanoseconds
        while now < end {
            let room = try run.receive(on: lane, now: SystemClock.now().nanoseconds, &workload)
            now = SystemClock.now().nanoseconds
            if now >= begin { run.begin(at: now) }
            for _ in 0..<room { workload.send(on: lane, at: now) }
            try run.flush(lane)
        }
        run.end(at: now)
    }
}

/// One run of the engine: its connections, and what was counted so far.
struct LoadRun: ~Copyable {
    let lanes: [LoadConnection]
    var poller: SystemPoller
    /// Requests that were sent before this time do not count.
    private(set) var countsFrom = Int64.max
    private(set) var histogram = Histogram()
    /// At a fixed rate, how late the requests were sent.
    private var lateness = Histogram()
    var failures = Failures()
    private let server: ServerProcess?
    private var started: Moment?
    private var ended: Moment?

    private struct Moment {
        var time: Int64
        var server: Double?
        var storage: Int?
        var own: Double

        init(_ time: Int64, _ server: ServerProcess?) {
            self.time = time
            self.server = server?.processorSeconds()
            storage = server?.storageBytes()
            own = Generator.processorSeconds()
        }
    }

    init(_ engine: Engine, connections: Int) throws {
        _ = ProcessStatistics.raiseDescriptorLimit()
        let lanes = try LoadConnection.open(connections, to: engine.address, tls: engine.tls, isRedis: engine.isRedis)
        var poller = try SystemPoller()
        do {
            for lane in lanes {
                try poller.add(lane.socket.descriptor, key: UInt64(lane.index), interest: .readable)
            }
        } catch {
            poller.close()
            throw error
        }
        self.init(lanes: lanes, poller: poller, server: engine.server)
    }

    /// Debian's Swift 6.2 crashes if a throwing initialiser of this noncopyable type sets the properties itself.
    private init(lanes: [LoadConnection], poller: consuming SystemPoller, server: ServerProcess?) {
        self.lanes = lanes
        self.poller = poller
        self.server = server
    }

    mutating func close() { poller.close() }

    /// Ends the warm-up. Later calls do nothing.
    mutating func begin(at now: Int64, countingFrom first: Int64 = .min) {
        guard started == nil else { return }
        histogram = Histogram()
        failures = Failures()
        countsFrom = first
        started = Moment(now, server)
    }

    mutating func sent(_ late: Int64, dueAt due: Int64) {
        if due >= countsFrom { lateness.record(late) }
    }

    mutating func end(at now: Int64) { ended = Moment(now, server) }

    func lane(of event: Int) -> LoadConnection { lanes[Int(poller.event(at: event).key)] }

    /// Handles the replies that have arrived on a connection. `now` is evaluated only after they have been read.
    /// - Returns: how many requests were answered.
    mutating func receive(
        on lane: LoadConnection, now: @autoclosure () -> Int64, _ workload: inout some Workload
    ) throws -> Int {
        var answered = 0
        try lane.receive { payload in
            guard lane.isRedis || ReplyFields(payload).xid != -1 else { return }
            let sent = try lane.answered()
            answered += 1
            do throws(LoadError) {
                let counts = try workload.received(payload, on: lane)
                if counts, sent >= countsFrom { histogram.record(now() - sent) }
            } catch {
                if sent >= countsFrom { failures.record(error.description) }
            }
        }
        return answered
    }

    mutating func flush(_ lane: LoadConnection) throws {
        let before = lane.interest
        try lane.flush()
        if lane.interest != before {
            try poller.update(lane.socket.descriptor, key: UInt64(lane.index), from: before, to: lane.interest)
        }
    }

    func measurement() throws -> Measurement {
        guard let started, let ended else { throw LoadError("the warm-up did not end") }
        return Measurement(
            histogram: histogram, lateness: lateness.count > 0 ? lateness : nil,
            seconds: Double(ended.time - started.time) / 1e9, failures: failures,
            serverProcessorSeconds: difference(started.server, ended.server),
            generatorProcessorSeconds: ended.own - started.own, residentBytes: server?.residentBytes(),
            storageBytes: difference(started.storage, ended.storage))
    }

    private func difference<N: Numeric>(_ before: N?, _ after: N?) -> N? {
        guard let before, let after else { return nil }
        return after - before
    }
}
