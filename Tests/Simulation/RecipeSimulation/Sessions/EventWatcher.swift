import ConclaveClient

/// Notes for the judges what a client reports through its instruments.
struct EventWatcher: ClientInstruments {
    let program: Program

    func happened(_ event: RecipeEvent) {
        if event.label == .cleanup { program.journal.failedRepairs += 1 }
        // A participant of an agreement that is off duty no longer waits for a decision.
        if event.kind == .lost || event.kind == .released {
            program.decisionWaits.removeAll { $0.token == event.token }
        }
    }
}
