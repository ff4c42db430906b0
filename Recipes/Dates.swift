// This file adds a `Date` version of every API of the recipes that uses milliseconds since 1970.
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
    /// ``proposedMilliseconds`` as a date.
    public var proposedDate: Date { Date(milliseconds: proposedMilliseconds) }
}

extension Command {
    /// ``publishedMilliseconds`` as a date.
    public var publishedDate: Date { Date(milliseconds: publishedMilliseconds) }
}

extension CommandStatus {
    /// ``publishedMilliseconds`` as a date.
    public var publishedDate: Date { Date(milliseconds: publishedMilliseconds) }
}

extension ConfigurationRevision {
    /// ``writtenMilliseconds`` as a date.
    public var writtenDate: Date { Date(milliseconds: writtenMilliseconds) }
}

extension Contender {
    /// ``sinceMilliseconds`` as a date.
    public var sinceDate: Date { Date(milliseconds: sinceMilliseconds) }
}

extension GroupMember {
    /// ``joinedMilliseconds`` as a date.
    public var joinedDate: Date { Date(milliseconds: joinedMilliseconds) }
    /// ``writtenMilliseconds`` as a date.
    public var writtenDate: Date { Date(milliseconds: writtenMilliseconds) }
}

extension MemberHealth {
    /// ``lastBeatMilliseconds`` as a date.
    public var lastBeatDate: Date { Date(milliseconds: lastBeatMilliseconds) }
}

extension QueueEntry {
    /// ``sinceMilliseconds`` as a date.
    public var sinceDate: Date { Date(milliseconds: sinceMilliseconds) }
}

extension Schedule.Record {
    /// ``firstDueMilliseconds`` as a date.
    public var firstDueDate: Date { Date(milliseconds: firstDueMilliseconds) }
    /// ``dueMilliseconds`` as a date.
    public var dueDate: Date { Date(milliseconds: dueMilliseconds) }
    /// ``startedMilliseconds`` as a date.
    public var startedDate: Date? { startedMilliseconds.map(Date.init(milliseconds:)) }
    /// ``endedMilliseconds`` as a date.
    public var endedDate: Date? { endedMilliseconds.map(Date.init(milliseconds:)) }
}

extension Schedule.Run {
    /// ``dueMilliseconds`` as a date.
    public var dueDate: Date { Date(milliseconds: dueMilliseconds) }
    /// ``firstDueMilliseconds`` as a date.
    public var firstDueDate: Date { Date(milliseconds: firstDueMilliseconds) }
}

extension Schedule.Status {
    /// ``nextMilliseconds`` as a date.
    public var nextDate: Date? { nextMilliseconds.map(Date.init(milliseconds:)) }
    /// ``pausedMilliseconds`` as a date.
    public var pausedDate: Date? { pausedMilliseconds.map(Date.init(milliseconds:)) }
}

extension ServiceInstance {
    /// ``registeredMilliseconds`` as a date.
    public var registeredDate: Date { Date(milliseconds: registeredMilliseconds) }
}

extension WorkerProgress {
    /// ``startedMilliseconds`` as a date.
    public var startedDate: Date { Date(milliseconds: startedMilliseconds) }
    /// ``reportedMilliseconds`` as a date.
    public var reportedDate: Date { Date(milliseconds: reportedMilliseconds) }
}

extension WorkerSlots.Holder {
    /// ``sinceMilliseconds`` as a date.
    public var sinceDate: Date { Date(milliseconds: sinceMilliseconds) }
}
