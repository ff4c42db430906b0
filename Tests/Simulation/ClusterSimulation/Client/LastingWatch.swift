import ConclaveCore
import ConclaveSession

/// A persistent or recursive watch, with the events that its client received.
///
/// Changes that happen while the client is between two servers are never reported. Events are therefore checked per
/// spell. A spell lasts from the answer that confirms that a server has the watch until the connection to that server
/// is lost.
package struct LastingWatch: Sendable {
    package struct Heard: Sendable {
        var event: WatchEvent
        var moment: UInt64
    }

    package struct WatchPeriod: Sendable {
        /// Every change after this zxid must be reported.
        var armedAt: Zxid
        var armedMoment: UInt64
        var heard: [Heard] = []
        var endedMoment: UInt64?
    }

    let path: String
    let isRecursive: Bool
    let session: SessionID
    var watchPeriods: [WatchPeriod] = []

    /// Whether the watch should report the event. A recursive watch covers the nodes at and below its path. A
    /// persistent watch covers its node and that node's list of children.
    func wants(_ event: WatchEvent) -> Bool {
        guard event.path != path else { return !isRecursive || event.kind != .childrenChanged }
        return isRecursive && event.kind != .childrenChanged && event.path.hasPrefix(path + "/")
    }
}

/// A pending request for a persistent or recursive watch.
struct Arming: Sendable {
    var path: String
    var isRecursive: Bool
    var watcher: WatcherID
    /// The number of the request, once it has been sent.
    var cxid: Int32?
}

/// A persistent or recursive watch of the current session.
struct LivingWatch: Sendable {
    /// The index of the watch in the journal.
    let index: Int
    /// Whether a server has registered the watch and reports its events.
    var isArmed: Bool
    /// The number of undelivered events that the server sent before it had registered this watch again. They report
    /// changes that other watches missed.
    var early = 0
}
