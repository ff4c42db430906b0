import ConclaveCore

/// The timer of a state machine's driver. It keeps an earlier deadline, because a machine ignores an early tick.
final class VirtualTimer {
    private let scheduler: Scheduler
    private var pending: (id: Int, time: Instant)?

    init(on scheduler: Scheduler) { self.scheduler = scheduler }

    func fire(by time: Instant, _ action: @escaping () -> Void) {
        guard time < pending?.time ?? .distantFuture else { return }
        cancel()
        let id = scheduler.at(time) { [self] in
            pending = nil
            action()
        }
        pending = (id, time)
    }

    func cancel() {
        if let id = pending.take()?.id { scheduler.cancel(id) }
    }
}
