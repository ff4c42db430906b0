import ConclaveLibC
import Foundation
package import Testing

/// The executor and the clock of a test that runs on virtual time, as the waiting helpers of this module need them.
package protocol VirtualTimeline: TaskExecutor {
    var continuousNow: ContinuousClock.Instant { get }
    func sleep(for duration: Duration) async throws(CancellationError)
    /// Registers something that is unfinished, until the returned function is called. A stuck test lists all of these.
    func begin(_ activity: String, at place: SourceLocation) -> @Sendable () -> Void
    /// Registers an action that ends something which the test may leave running.
    func atEnd(_ action: @escaping () -> Void)
}

/// The one thread of a test that runs on virtual time.
///
/// Helpers find the timeline through this thread. A task-local value would not reach callbacks and detached tasks.
package enum TimelineThread {
    private final class Box {
        let timeline: any VirtualTimeline

        init(_ timeline: any VirtualTimeline) { self.timeline = timeline }
    }

    private static let key: pthread_key_t = {
        var key = pthread_key_t()
        pthread_key_create(&key, nil)
        return key
    }()

    /// The timeline of the calling code, or `nil` if that code runs in real time.
    package static var timeline: (any VirtualTimeline)? {
        pthread_getspecific(key).map { Unmanaged<Box>.fromOpaque($0).takeUnretainedValue().timeline }
    }

    /// Runs `body` on a new thread that belongs to the timeline.
    package static func start(for timeline: any VirtualTimeline, _ body: @escaping @Sendable () -> Void) {
        Thread.startComputing {
            let box = Unmanaged.passRetained(Box(timeline))
            pthread_setspecific(key, box.toOpaque())
            body()
            pthread_setspecific(key, nil)
            box.release()
        }
    }
}

/// Runs `body` as an activity that the report of a stuck test names.
func waiting<Result, Failure>(
    for subject: String, at place: SourceLocation, _ body: () async throws(Failure) -> Result
) async throws(Failure) -> Result {
    let end = TimelineThread.timeline?.begin("a wait for " + subject, at: place)
    defer { end?() }
    return try await body()
}
