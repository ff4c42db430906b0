/// The recipes that one child reveals, in the layouts of Conclave, Curator and kazoo. Console and metrics use the raw values.
package enum RecipeKind: String, Sendable {
    case lock, election, semaphore, queue, configuration, progress

    /// Those that have holders and waiters.
    package static let contended: [RecipeKind] = [.lock, .election, .semaphore, .queue]

    /// The recipe that a node belongs to.
    ///
    /// - Parameters:
    ///   - parent: the name of its parent.
    ///   - data: reads at least ``RecipeMarks/progressBytes`` of it.
    package init?(child: ArraySlice<UInt8>, of parent: ArraySlice<UInt8>, isEphemeral: Bool, data: () -> [UInt8]) {
        if let kind = SequentialName(child).flatMap({ Self.kind(of: $0, in: parent, isEphemeral: isEphemeral) }) {
            self = kind
        } else if isEphemeral, child.elementsEqual(ContenderMarks.firstComeName.utf8) {
            self = .lock
        } else if RecipeMarks.isProgressReport(data()) {
            self = .progress
        } else {
            return nil
        }
    }

    private static func kind(of name: SequentialName, in parent: ArraySlice<UInt8>, isEphemeral: Bool) -> RecipeKind? {
        if name.prefix.isEmpty, ConfigurationChild.history.isName(parent) { return .configuration }
        guard isEphemeral else { return QueueMarks.beginsAsItem(name.prefix) ? .queue : nil }
        if name.has(ContenderMarks.latch) { return .election }
        if name.has(ContenderMarks.lease), SemaphoreChild.leases.isName(parent) { return .semaphore }
        let exclusive = [ContenderMarks.lock, ContenderMarks.write, ContenderMarks.kazooLock]
        return name.isShared || exclusive.contains(where: name.has) ? .lock : nil
    }
}
