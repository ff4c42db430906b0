import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// A recipe in use, recognised by its nodes. The layouts are those of Conclave, Curator and kazoo.
///
/// Some layouts are ambiguous:
/// - A free lock and an idle, empty queue are not shown.
/// - A recipe with a single node is shown as a value, and only if the user searches for its full path. This applies to
///   a gate, a configuration without history or acknowledgements, and a kazoo `Counter` that is stored as text.
/// - A double barrier that has not opened looks like a group, as do any unrecognised ephemeral nodes.
/// - A first-come election looks like a lock, and a node whose only child is `done` looks like a `Once`.
/// - A node looks like a configuration if it has a child `history` whose children are named only by sequence numbers.
/// - An item seems to be waiting while a consumer of Curator's that has a lock path works on it.
/// - The time of a grant is unknown for a Curator lease, for a reader whose predecessor left, and for a grant older
///   than the loaded snapshot. The console then shows the time since arrival. `conclave inspect` always shows that
///   time, because it is an ordinary client.
/// - Only 1 KiB is read of a progress report, an agreement's change or a service instance. Larger records appear
///   without details, and such a service may look like a group.
struct Recipe: Equatable {
    /// How many of a node's oldest children, and how many of its newest, are examined to recognise a recipe.
    static let sampleCount = 4

    let kind: RecipeKind
    /// The path that applications pass to the recipe.
    let path: NodePath
    /// The node whose children are the recipe's entries. It is `path` itself, or a child such as a semaphore's
    /// `leases`.
    let folder: NodePath

    /// Recognises the recipe that is rooted at the node or contains it. Returns `nil` if the nodes that the caller may
    /// read indicate no recipe.
    init?(at index: NodeIndex, _ view: AuthorizedTreeView) {
        let node = RecipeNode(index, view)
        guard view.mayRead(index), let recipe = Self.containing(node) ?? Self.rooted(at: node) else { return nil }
        self = recipe
    }

    init?(_ kind: RecipeKind, at root: RecipeNode) {
        guard let path = root.path else { return nil }
        let part: RecipeNode? =
            switch kind {
            case .semaphore:
                [SemaphoreChild.leases, .locks].compactMap { root[$0] }.first { $0.childCount > 0 }
                    ?? root[SemaphoreChild.leases]
            case .configuration: root[ConfigurationChild.history] ?? root[ConfigurationChild.applied]
            case .queue: root[LockingQueueChild.taken] == nil ? nil : root[LockingQueueChild.entries]
            default: nil
            }
        guard let folder = part == nil ? path : part?.path else { return nil }
        (self.kind, self.path, self.folder) = (kind, path, folder)
    }

    /// Returns the recipe's holders, waiters or other entries. Examines at most ``HTTPLimits/contenders`` nodes, or
    /// twice as many for a semaphore or a queue.
    ///
    /// - Parameter wall: The current time, which decides which items of a queue are due.
    func standing(
        _ view: AuthorizedTreeView, at wall: WallTime = WallTime(milliseconds: .max), census: QueueStatistics? = nil
    ) -> RecipeState {
        guard let root = RecipeNode(at: path, view), let node = RecipeNode(at: folder, view) else {
            return RecipeState()
        }
        switch kind {
        case .lock: return RecipeState(line: node)
        case .election: return RecipeState(line: node, others: .standsBy)
        case .schedule: return RecipeState(line: root[ScheduleChild.schedulers], others: .standsBy)
        case .once: return RecipeState(line: root[OnceChild.runners])
        case .workerIDs: return RecipeState(leases: root[WorkerSlotsChild.slots], queue: root[WorkerSlotsChild.queue])
        case .semaphore where folder == path:
            return RecipeState(leases: root, queue: root.sibling(adding: LeaseMarks.kazooQueueSuffix))
        case .semaphore: return RecipeState(leases: root[SemaphoreChild.leases], queue: root[SemaphoreChild.locks])
        case .queue: return RecipeState(items: node, claims: claims(view), census: census, at: wall)
        case .configuration:
            let history = root[ConfigurationChild.history]
            return RecipeState(
                listing: history?.youngest(AuthorizedTreeView.rowLimit) ?? [], of: history?.childCount ?? 0)
        case .progress, .service, .group, .barrier, .doubleBarrier, .latch:
            return RecipeState(listing: node.oldest(AuthorizedTreeView.rowLimit), of: node.childCount)
        case .agreement, .partitioner, .commands, .configurationSet, .counter, .ids, .value: return RecipeState()
        }
    }

    /// Returns the node below which a queue's consumers record their claims on items.
    func claims(_ view: AuthorizedTreeView) -> RecipeNode? {
        let root = RecipeNode(at: path, view)
        return folder == path
            ? root?.sibling(adding: QueueMarks.stateSuffix)?[QueueStateChild.claims] : root?[LockingQueueChild.taken]
    }

    // MARK: Recognition

    private static func containing(_ node: RecipeNode) -> Recipe? {
        guard let parent = node.parent else { return nil }
        if let recipe = having(part: node) { return recipe }
        if RecipeKind.hasFolders(in: parent.name), let recipe = having(part: parent) { return recipe }
        if let root = node.sibling(dropping: LeaseMarks.kazooQueueSuffix) { return Recipe(.semaphore, at: root) }
        let isBookkeeping = QueueStateChild(rawValue: String(bytes: node.name)) != nil
        if isBookkeeping, let queue = parent.sibling(dropping: QueueMarks.stateSuffix) {
            return Recipe(.queue, at: queue.sibling(dropping: QueueMarks.deadSuffix) ?? queue)
        }
        guard let queue = node.sibling(dropping: QueueMarks.deadSuffix), revealed(below: node) == .queue else {
            return nil
        }
        return Recipe(.queue, at: queue)
    }

    /// Returns the recipe of which `part` is a fixed-name child.
    private static func having(part: RecipeNode) -> Recipe? {
        guard let kind = RecipeKind(withPart: part.name), let root = part.parent,
            kind.isConfirmed(by: { name in
                root.child(name.utf8).map { RecipeKind.Part(data: $0.preview, revealed: revealed(below: $0)) }
            })
        else { return nil }
        return Recipe(kind, at: root)
    }

    private static func rooted(at node: RecipeNode) -> Recipe? {
        let data = node.data(limitBytes: RecipeMarks.progressBytes)
        if let kind = revealed(below: node) {
            guard kind != .lock || node.path.map(QueueMarks.isWaitingLine) == false else { return nil }
            return Recipe(kind == .lock && data == RecipeMarks.election ? .election : kind, at: node)
        }
        let sample = node.oldest(sampleCount)
        for part in sample { if let recipe = having(part: part) { return recipe } }
        // A finished `Once` has only its `done` child, because the server has deleted the empty container of its lock.
        if sample.count == 1, OnceChild.done.isName(sample[0].name), sample[0].childCount == 0 {
            return Recipe(.once, at: node)
        }
        let member = sample.first { $0.session != nil }
        if sample.isEmpty || member != nil, node.sibling(adding: LeaseMarks.kazooQueueSuffix) != nil {
            return Recipe(.semaphore, at: node)
        }
        if sample.isEmpty, isEmptyQueue(node) { return Recipe(.queue, at: node) }
        guard node.session == nil else { return nil }
        let child = (member ?? sample.first { $0.stat != nil }).map { ($0.name, $0.preview, $0.session != nil) }
        return RecipeKind(data: data, child: child, has: { node.lists($0.utf8) }).flatMap { Recipe($0, at: node) }
    }

    private static func isEmptyQueue(_ node: RecipeNode) -> Bool {
        let state = node.sibling(adding: QueueMarks.stateSuffix)?.oldest(sampleCount) ?? []
        return QueueStateChild.covers(state.map { String(bytes: $0.name) })
            || node.sibling(adding: QueueMarks.deadSuffix).flatMap(revealed) == .queue
    }

    /// Examines a sample of the node's children one by one, and returns the first recipe that a child indicates.
    static func revealed(below node: RecipeNode) -> RecipeKind? {
        let isLong = node.view.tree.childCount(of: node.index) > sampleCount
        for child in node.oldest(sampleCount) + (isLong ? node.youngest(sampleCount) : []) where child.stat != nil {
            let kind = RecipeKind(child: child.name, of: node.name, isEphemeral: child.session != nil) {
                child.data(limitBytes: RecipeMarks.progressBytes)
            }
            if let kind { return kind }
        }
        return nil
    }
}
