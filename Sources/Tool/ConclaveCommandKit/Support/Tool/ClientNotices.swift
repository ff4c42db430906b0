import ConclaveClient
import ConclaveCore
import Synchronization

/// Tells the user about the events that no command reports itself: a repair of persistent nodes that the client could
/// not finish, clients of a semaphore that disagree about its limit, a path that is running out of sequence numbers,
/// a version that a history leaves out, a queue's item that is set aside or cannot pause, and a session timeout that
/// the user asked for and did not get.
struct ClientNotices: ClientInstruments {
    let console: Console
    /// Whether the command line names a session timeout.
    let isTimeoutChosen: Bool
    /// A queue repeats its warning at each attempt, which may be every second.
    let lastQueueWarning = LastText()

    final class LastText: Sendable {
        let value = Mutex("")
    }

    func happened(_ event: ClientEvent) {
        if event.kind == .timeoutChanged, isTimeoutChosen { console.errorLine("\(Tool.name): \(event)") }
    }

    func happened(_ event: RecipeEvent) {
        let (path, reason) = (event.path.visible(), event.reason ?? "")
        if event.label == .cleanup {
            console.errorLine("\(Tool.name): failed in cleanup \(path): \(reason)")
        } else if event.label == .semaphore, event.kind == .failed {
            console.errorLine("\(Tool.name): semaphore \(path): \(reason)")
        } else if event.label == .queue, event.kind == .failed {
            guard lastQueueWarning.value.withLock({ exchange(&$0, with: reason) }) != reason else { return }
            console.errorLine("\(Tool.name): warning: \(event)")
        } else if event.kind == .runningOut || event.label == .configuration && event.kind == .failed {
            console.errorLine("\(Tool.name): warning: \(event)")
        }
    }
}
