import ConclaveClient
import ConclaveCore

/// Tells the user about the two events that no command reports itself: a repair of persistent nodes that the client
/// could not finish, and a session timeout that the user asked for and did not get.
struct ClientNotices: ClientInstruments {
    let console: Console
    /// Whether the command line names a session timeout.
    let isTimeoutChosen: Bool

    func happened(_ event: ClientEvent) {
        if event.kind == .timeoutChanged, isTimeoutChosen { console.errorLine("\(Tool.name): \(event)") }
    }

    func happened(_ event: RecipeEvent) {
        guard event.recipe == Cleaner.recipeName else { return }
        console.errorLine("\(Tool.name): failed in cleanup \(event.path.visible()): \(event.reason ?? "")")
    }
}
