import ConclaveCore

/// Defines the meaning of requests, as the state of a single fault-free server. A model is written from the
/// documentation of the service, not from its code.
package protocol ReferenceModel {
    associatedtype Request: Sendable
    associatedtype Response: Equatable, Sendable
    /// The target of a watch: a node, and the aspect of it that is watched.
    associatedtype WatchKey: Hashable, Sendable

    init()
    /// Carries out a write, which took place at a zxid.
    mutating func perform(_ request: Request, session: SessionID, zxid: Zxid) -> Response
    /// Answers a read.
    func read(_ request: Request, session: SessionID) -> Response
    /// Whether the answer to a read must reflect everything that any client had seen before the read was sent.
    static func isStrong(_ request: Request) -> Bool
    /// Ends a session.
    mutating func close(_ session: SessionID, zxid: Zxid)
    /// Removes a node that the service deleted on its own. A model of a service that never does so can omit this
    /// method.
    mutating func remove(_ path: String, zxid: Zxid)
    /// Returns the watch keys that the last write or end of a session triggered, without those of earlier changes.
    mutating func takeChanges() -> [WatchKey]
}

extension ReferenceModel {
    package static func isStrong(_ request: Request) -> Bool { false }

    package mutating func remove(_ path: String, zxid: Zxid) {}
}

/// One request of a client, with its outcome.
package struct RecordedOperation<Request: Sendable, Response: Sendable & Equatable>: Sendable {
    package struct Answer: Sendable {
        package var response: Response
        /// The zxid of the write, or of the state that the read saw.
        package var zxid: Zxid
        /// The ``World/moment()`` at which the client received the answer.
        package var moment: UInt64
    }

    package var session: SessionID
    package var cxid: Int32
    package var request: Request
    package var isWrite: Bool
    package var askedAt: UInt64
    /// `nil` if the request is still pending or its answer was lost with the connection. The outcome is then unknown.
    package var answer: Answer?
}

/// A watch, and the event that the client received for it.
package struct RecordedWatch<Key: Hashable & Sendable>: Sendable {
    package var key: Key
    package var session: SessionID
    /// The zxid of the state in which the watch was set, taken from the answer to the read.
    package var setAt: Zxid
    package var setMoment: UInt64
    package var firedMoment: UInt64?
    /// When the watch was removed or its session ended. No event is expected after that.
    package var endedMoment: UInt64?
    /// Whether the service may miss the change, as it does if a node is created and deleted while the client is
    /// disconnected.
    package var mayMiss = false
    /// Whether the watch was ended by the announcement of a change that may never be committed.
    package var wasAnnounced = false

    /// Whether the client was woken, by an event or by an announcement.
    package var hasWoken: Bool { firedMoment != nil || wasAnnounced }
}

/// All requests and watches of one client, in order.
package struct ClientRecord<Request: Sendable, Response: Sendable & Equatable, WatchKey: Hashable & Sendable>: Sendable
{
    package private(set) var operations: [RecordedOperation<Request, Response>] = []
    package private(set) var watches: [RecordedWatch<WatchKey>] = []

    package init() {}

    /// - Returns: the number of the operation.
    package mutating func ask(
        _ request: Request, isWrite: Bool, session: SessionID, cxid: Int32, moment: UInt64
    ) -> Int {
        operations.append(
            RecordedOperation(
                session: session, cxid: cxid, request: request, isWrite: isWrite, askedAt: moment, answer: nil))
        return operations.count - 1
    }

    package mutating func answer(_ operation: Int, _ response: Response, zxid: Zxid, moment: UInt64) {
        operations[operation].answer = .init(response: response, zxid: zxid, moment: moment)
    }

    /// - Returns: the number of the watch.
    package mutating func watch(_ key: WatchKey, session: SessionID, setAt zxid: Zxid, moment: UInt64) -> Int {
        watches.append(RecordedWatch(key: key, session: session, setAt: zxid, setMoment: moment))
        return watches.count - 1
    }

    package mutating func fire(_ watch: Int, moment: UInt64) { watches[watch].firedMoment = moment }

    package mutating func end(watch: Int, moment: UInt64) { watches[watch].endedMoment = moment }

    package mutating func announce(watch: Int, moment: UInt64) {
        (watches[watch].endedMoment, watches[watch].wasAnnounced) = (moment, true)
    }

    package mutating func excuse(watch: Int) { watches[watch].mayMiss = true }
}
