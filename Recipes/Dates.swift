// The recipes store and compute times in milliseconds since 1970, as the servers do. Programs see them as dates.
import ConclaveCore

#if canImport(FoundationEssentials)
public import FoundationEssentials
#else
public import Foundation
#endif

extension DelayQueue {
    /// Puts an item that can be taken from a given time on. Waits while the queue is full.
    public func put(_ item: Item, due: Date, timeout: Duration? = nil) async throws {
        try await put(item, dueMilliseconds: due.milliseconds, timeout: timeout)
    }
}

extension AgreementStatus {
    /// When the change was proposed, by the ensemble's clock.
    public var proposedDate: Date { Date(milliseconds: proposedMilliseconds) }
}

extension Command {
    /// When the command was published, by the leader's clock.
    public var publishedDate: Date { Date(milliseconds: publishedMilliseconds) }
}

extension CommandChannel.Status {
    /// When the command was published, by the leader's clock.
    public var publishedDate: Date { Date(milliseconds: publishedMilliseconds) }
}

extension CommandChannel.Status.Acknowledgement {
    /// When the client acknowledged the command, by the leader's clock.
    public var date: Date { Date(milliseconds: milliseconds) }
}

extension SharedConfiguration.Revision {
    /// When this revision was written, by the leader's clock.
    public var writtenDate: Date { Date(milliseconds: writtenMilliseconds) }
}

extension Contender {
    /// When the contender joined the queue, by the clock of the ensemble's leader.
    public var sinceDate: Date { Date(milliseconds: sinceMilliseconds) }
}

extension GroupMember {
    /// When the member joined, by the leader's clock.
    public var joinedDate: Date { Date(milliseconds: joinedMilliseconds) }
    /// When the payload was last written, even with the same bytes, by the leader's clock.
    public var writtenDate: Date { Date(milliseconds: writtenMilliseconds) }
}

extension HeartbeatMonitor.Health {
    /// The time of the member's last write, by the leader's clock.
    public var lastBeatDate: Date { Date(milliseconds: lastBeatMilliseconds) }
}

extension QueueEntry {
    /// When the item was put or last returned from a pause, by the server's clock.
    public var sinceDate: Date { Date(milliseconds: sinceMilliseconds) }
    /// When that consumer claimed the item, by the server's clock.
    public var claimedDate: Date? { claimedMilliseconds.map(Date.init(milliseconds:)) }
    /// When the item's pause ends; `nil` if the item is not paused.
    public var retryDate: Date? { retryMilliseconds.map(Date.init(milliseconds:)) }
    /// When that delivery failed, by the consumer's clock.
    public var failedDate: Date? { failedMilliseconds.map(Date.init(milliseconds:)) }
}

extension Schedule.Record {
    /// The first due time that this record covers.
    public var firstDueDate: Date { Date(milliseconds: firstDueMilliseconds) }
    /// The last due time that this record covers.
    public var dueDate: Date { Date(milliseconds: dueMilliseconds) }
    /// When the run began.
    public var startedDate: Date? { startedMilliseconds.map(Date.init(milliseconds:)) }
    /// When the job ended, if that is known.
    public var endedDate: Date? { endedMilliseconds.map(Date.init(milliseconds:)) }
}

extension Schedule.Run {
    /// The time at which the run was due. If the run covers several missed due times, this is the last of them.
    public var dueDate: Date { Date(milliseconds: dueMilliseconds) }
    /// The first due time that the run covers. It equals ``dueDate`` unless missed times were joined.
    public var firstDueDate: Date { Date(milliseconds: firstDueMilliseconds) }
}

extension Schedule.Status {
    /// The first due time that no scheduler has handled. It is in the past if the job is overdue.
    public var nextDate: Date? { nextMilliseconds.map(Date.init(milliseconds:)) }
    /// When the present pause began; `nil` if the schedule is not paused.
    public var pausedDate: Date? { pausedMilliseconds.map(Date.init(milliseconds:)) }
}

extension ServiceInstance {
    /// When the instance was registered, by the registering process's clock.
    public var registeredDate: Date { Date(milliseconds: registeredMilliseconds) }
}

extension ProgressBoard.Entry {
    /// When the worker's node was created, by the leader's clock.
    public var startedDate: Date { Date(milliseconds: startedMilliseconds) }
    /// When the worker last reported, by the leader's clock.
    public var reportedDate: Date { Date(milliseconds: reportedMilliseconds) }
}

extension WorkerSlots.Holder {
    /// When the worker took the number, by the leader's clock.
    public var sinceDate: Date { Date(milliseconds: sinceMilliseconds) }
}
