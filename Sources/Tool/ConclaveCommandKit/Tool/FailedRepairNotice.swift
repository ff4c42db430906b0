import ConclaveClient

/// Tells the user when the client could not finish a repair of persistent nodes.
struct FailedRepairNotice: ClientInstruments {
    let console: Console

    func happened(_ event: RecipeEvent) {
        if event.recipe == Cleaner.recipeName { console.errorLine("\(Tool.name): \(event)") }
    }
}
