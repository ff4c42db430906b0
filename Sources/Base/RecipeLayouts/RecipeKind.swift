/// The kinds of recipe that can be recognised from their nodes, in the layouts of Conclave, Curator and kazoo. The
/// console and the metrics print the raw values.
package enum RecipeKind: String, CaseIterable, Sendable {
    case lock, election, semaphore, queue, configuration, progress
    case schedule, once, agreement, partitioner, commands, service, group, barrier, latch, counter, ids
    case doubleBarrier = "double-barrier"
    case workerIDs = "worker-ids"
    case configurationSet = "configuration-set"
    /// A plain value or a closed gate. Both look like ordinary nodes, so they are never detected automatically.
    case value

    /// The evidence that one fixed-name child, such as a semaphore's `leases`, gives about its parent's recipe.
    package struct Part {
        fileprivate let data: [UInt8]
        fileprivate let revealed: RecipeKind?

        /// - Parameter revealed: The recipe that the children of this part indicate, if any.
        package init(data: [UInt8], revealed: RecipeKind?) { (self.data, self.revealed) = (data, revealed) }
    }

    private static let owners: [ArraySlice<UInt8>: RecipeKind] = {
        var owners: [ArraySlice<UInt8>: RecipeKind] = [:]
        func add<Child: FixedChildren>(_: Child.Type, _ kind: RecipeKind) {
            for child in Child.allCases { owners[Array(child.rawValue.utf8)[...]] = kind }
        }
        add(AgreementChild.self, .agreement)
        add(CommandChannelChild.self, .commands)
        add(ConfigurationChild.self, .configuration)
        add(LockingQueueChild.self, .queue)
        add(OnceChild.self, .once)
        add(PartitionerChild.self, .partitioner)
        add(ScheduleChild.self, .schedule)
        add(SemaphoreChild.self, .semaphore)
        add(WorkerSlotsChild.self, .workerIDs)
        return owners
    }()

    /// The kinds of recipe that have holders and waiters.
    package static let contended: [RecipeKind] = [.lock, .election, .semaphore, .queue]

    /// Recognises a recipe from a single child node, such as a lock contender or a queue item.
    ///
    /// - Parameters:
    ///   - parent: The name of the child's parent.
    ///   - data: Returns at least the first ``RecipeMarks/progressBytes`` bytes of the child's data.
    package init?(child: ArraySlice<UInt8>, of parent: ArraySlice<UInt8>, isEphemeral: Bool, data: () -> [UInt8]) {
        if let kind = SequentialName(child).flatMap({ Self.kind(of: $0, in: parent, isEphemeral: isEphemeral) }) {
            self = kind
        } else if isEphemeral, child.elementsEqual(ContenderMarks.firstComeName.utf8) {
            self = .lock
        } else if RecipeMarks.isProgressReport(data()) {
            self = .progress
        } else if isEphemeral, ConfigurationChild.applied.isName(parent), RecipeRecords.Acknowledgement(data()) != nil {
            self = .configuration
        } else if isEphemeral, WorkerSlotsChild.slots.isName(parent), child.dropLast(36).last == UInt8(ascii: "_") {
            self = .workerIDs
        } else {
            return nil
        }
    }

    /// Finds the recipe that has a fixed child called `name`. These names are common words, so check the result with
    /// ``isConfirmed(by:)``.
    package init?(withPart name: ArraySlice<UInt8>) {
        guard let kind = Self.owners[name] else { return nil }
        self = kind
    }

    /// Recognises the recipe that is rooted at a node, from the node's data and children. Both the console and
    /// `conclave inspect` use this, and look for the contenders of locks and the items of queues separately.
    ///
    /// - Parameters:
    ///   - child: A sample child, preferably an ephemeral one.
    ///   - listing: The names of all children, if a user has asked about this particular path. Weaker evidence is then
    ///     accepted, such as fixed names alone. A scan of the whole tree omits the listing, because it would mistake
    ///     applications' nodes for recipes, and checks fixed names with ``isConfirmed(by:)`` instead.
    ///   - has: Returns whether the node has a child with the given name.
    package init?(
        data: [UInt8], child: (name: ArraySlice<UInt8>, data: [UInt8], isEphemeral: Bool)?, listing: [String] = [],
        has: (String) -> Bool
    ) {
        let count = RecipeMarks.barrierCount(data)
        if let kind = Self.owner(ofAll: listing) {
            self = kind
        } else if data == RecipeMarks.sequentialIDs {
            self = .ids
        } else if let version = VersionName(String(decoding: data, as: UTF8.self)), has(version.text) {
            self = .configurationSet
        } else if RecipeMarks.counter(data) != nil {
            self = .counter
        } else if let child, RecipeMarks.isServiceInstance(child.data) {
            self = .service
        } else if let child, RecipeMarks.isProgressReport(child.data) {
            self = .progress
        } else if let child, child.isEphemeral, ItemRank(child.name) == nil {
            self = count != nil ? .barrier : has(RecipeMarks.readyName) ? .doubleBarrier : .group
        } else if let child, count != nil, child.data.isEmpty || !listing.isEmpty {
            self = .latch
        } else if child != nil, listing.contains(RecipeMarks.readyName) {
            self = .doubleBarrier
        } else {
            return nil
        }
    }

    /// Returns whether a node's fixed-name children, which `find` looks up, are enough evidence for this recipe. The
    /// server deletes empty containers, so a recipe in use may lack most of its parts.
    package func isConfirmed(by find: @escaping (String) -> Part?) -> Bool {
        func part(_ child: some FixedChildren) -> Part? { find(child.rawValue) }
        func count<Child: FixedChildren>(_: Child.Type) -> Int { Child.allCases.count { part($0) != nil } }
        func data(_ child: some FixedChildren, has key: String) -> Bool {
            part(child)?.data.firstRange(of: "\"\(key)\"".utf8) != nil
        }
        switch self {
        case .semaphore:
            guard let leases = part(SemaphoreChild.leases) else { return false }
            return leases.revealed == .semaphore || part(SemaphoreChild.locks)?.revealed == .lock
        case .configuration: return ConfigurationChild.allCases.contains { part($0)?.revealed == .configuration }
        case .queue: return count(LockingQueueChild.self) == 2
        case .schedule:
            return data(ScheduleChild.state, has: "runs")
                || part(ScheduleChild.schedulers) != nil && count(ScheduleChild.self) > 1
        case .once: return part(OnceChild.runners)?.revealed == .lock || count(OnceChild.self) == 2
        case .agreement: return part(AgreementChild.inboxes) != nil && count(AgreementChild.self) > 1
        case .partitioner:
            return data(PartitionerChild.assignment, has: "owners")
                || part(PartitionerChild.assigner) != nil && count(PartitionerChild.self) > 1
        case .commands:
            return part(CommandChannelChild.commands)?.revealed == .commands || count(CommandChannelChild.self) > 1
        case .workerIDs: return part(WorkerSlotsChild.slots)?.revealed == .workerIDs
        case .lock, .election, .progress, .service, .group, .barrier, .latch, .counter, .ids, .doubleBarrier,
            .configurationSet, .value:
            return false
        }
    }

    /// Returns whether the recipe's nodes extend two levels below the fixed child called `part`.
    package static func hasFolders(in part: ArraySlice<UInt8>) -> Bool {
        owners[part] == .agreement || PartitionerChild.shares.isName(part) || CommandChannelChild.commands.isName(part)
    }

    /// Returns the recipe whose fixed children include all of `names`. A lone child called `state` or `queue` is too
    /// common to count. kazoo's `LockingQueue` is left to the caller, like other queues.
    private static func owner(ofAll names: [String]) -> RecipeKind? {
        let kinds = Set(names.map { owners[Array($0.utf8)[...]] })
        let isAmbiguous = names == [ScheduleChild.state.rawValue] || names == [WorkerSlotsChild.queue.rawValue]
        return kinds.count == 1 && kinds != [.queue] && !isAmbiguous ? kinds.first ?? nil : nil
    }

    private static func kind(of name: SequentialName, in parent: ArraySlice<UInt8>, isEphemeral: Bool) -> RecipeKind? {
        if name.prefix.isEmpty, ConfigurationChild.history.isName(parent) { return .configuration }
        if name.has(ContenderMarks.command), CommandChannelChild.commands.isName(parent) { return .commands }
        guard isEphemeral else { return QueueMarks.beginsAsItem(name.prefix) ? .queue : nil }
        if name.has(ContenderMarks.latch) { return .election }
        if name.has(ContenderMarks.lease), SemaphoreChild.leases.isName(parent) { return .semaphore }
        let exclusive = [ContenderMarks.lock, ContenderMarks.write, ContenderMarks.kazooLock]
        return name.isShared || exclusive.contains(where: name.has) ? .lock : nil
    }
}
