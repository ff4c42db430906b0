import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// The roles of one node's ephemeral children in their recipe, as they were at one moment.
///
/// The value does not reference the tree, so it can be kept between time slices.
struct RecipeRoles {
    enum Role: String, CaseIterable { case holds, waits, standsBy }

    /// Where a child stores the name of the client that created it.
    private enum NameSource { case data, claim, nodeName }

    let recipe: Recipe
    /// The role of every child that is not in `exceptions`.
    private var defaultRole: Role?
    /// Roles by tree slot.
    private var exceptions: [UInt32: Role] = [:]
    /// Whether only sequential children have the default role, as in the queue of a lock.
    private var needsSequenceNumber = false
    private var nameSource: NameSource?
    private let readAt: Zxid

    /// Returns `nil` if `parent` belongs to no recipe. Examines at most twice ``HTTPLimits/contenders`` nodes.
    init?(below parent: RecipeNode) {
        guard let recipe = Recipe(at: parent.index, parent.view) else { return nil }
        self.recipe = recipe
        readAt = parent.view.tree.lastProcessed
        // kazoo keeps a semaphore's leases directly below its path.
        let isFlat = recipe.folder == recipe.path && parent.path == recipe.path
        switch recipe.kind {
        case .lock, .once: readContenders(below: parent, others: .waits)
        case .election, .schedule, .agreement: readContenders(below: parent, others: .standsBy)
        case .partitioner where !PartitionerChild.members.isName(parent.name):
            readContenders(below: parent, others: PartitionerChild.assigner.isName(parent.name) ? .standsBy : .waits)
        case .semaphore where SemaphoreChild.leases.isName(parent.name) || isFlat,
            .workerIDs where WorkerSlotsChild.slots.isName(parent.name):
            readLeases(below: parent)
        case .queue where QueueStateChild.claims.isName(parent.name) || LockingQueueChild.taken.isName(parent.name):
            (defaultRole, nameSource) = (.holds, .claim)
        case .queue where parent.path.map(QueueMarks.isWaitingLine) != true: break
        case .semaphore, .workerIDs, .queue:
            // These nodes look like a lock's, but even the first one still waits for its lease, id or item.
            (defaultRole, nameSource, needsSequenceNumber) = (.waits, .data, true)
        case .partitioner, .commands, .progress, .configuration: nameSource = .nodeName
        // Any ephemeral nodes look like a group, so the node name of a member need not be the name of a client.
        case .group, .service, .barrier, .doubleBarrier, .latch, .configurationSet, .counter, .ids, .value: break
        }
    }

    /// Returns whether `child` already existed when the roles were read. The other methods require that it did, because
    /// a newer node may have reused a holder's slot.
    func covers(_ child: RecipeNode) -> Bool { child.stat.map { $0.czxid <= readAt } ?? false }

    func role(of child: RecipeNode) -> Role? {
        exceptions[child.index.rawValue] ?? (isParticipant(child) ? defaultRole : nil)
    }

    /// Returns the name that the owner of `child` gave to the recipe, or `nil` if there is none or it is not text.
    func clientName(in child: RecipeNode) -> String? {
        guard isParticipant(child) else { return nil }
        let bytes: ArraySlice<UInt8> =
            switch RecipeMarks.isPartyMember(child.name) ? .data : nameSource {
            case .data: child.identity[...]
            case .claim: QueueMarks.consumer(inClaim: child.preview)
            case .nodeName: child.name
            case nil: []
            }
        guard !bytes.isEmpty, !bytes.contains(0), !bytes.elementsEqual(ContenderMarks.revocation) else { return nil }
        return String(validating: bytes, as: UTF8.self)
    }

    private func isParticipant(_ child: RecipeNode) -> Bool {
        !needsSequenceNumber || SequentialName(child.name) != nil || exceptions[child.index.rawValue] != nil
    }

    private mutating func readContenders(below parent: RecipeNode, others: Role) {
        let state = RecipeState(line: parent)
        let isDelayed = ContenderMarks.hasLockDelay(among: parent.oldest(HTTPLimits.contenders.value).map(\.name))
        var holders = state.entries.prefix(state.holders)
        (defaultRole, nameSource, needsSequenceNumber) = (others, .data, true)
        // If the readers at the head reach the limit of examined nodes, the roles of all later nodes are unknown,
        // because a writer may be among the nodes that were skipped.
        let headCount = max(0, state.entries.count - Recipe.sampleCount)
        if state.count > state.entries.count, holders.count >= headCount {
            (holders, defaultRole) = (holders.prefix(headCount), nil)
        }
        for holder in holders { exceptions[holder.node.rawValue] = isDelayed ? others : .holds }
    }

    private mutating func readLeases(below parent: RecipeNode) {
        (defaultRole, nameSource) = (.holds, .data)
        // Curator's first waiter creates its lease node before the lease is granted.
        if recipe.standing(parent.view).holders < parent.childCount, let pending = parent.youngest(1).first {
            exceptions[pending.index.rawValue] = .waits
        }
    }
}
