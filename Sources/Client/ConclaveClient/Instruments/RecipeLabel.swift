/// What an event or a step is about. Programs see the raw value, which is fit for a metric's label.
package enum RecipeLabel: String, Sendable {
    case lock
    case readLock = "read lock"
    case writeLock = "write lock"
    case multiLock = "locks"
    case semaphore
    case election
    case singleton
    case once
    case schedule
    case workerNumber = "worker number"
    case queue
    case queueItem = "queue item"
    case barrier
    case group
    case membership
    case service
    case partitioner
    case progressBoard = "progress board"
    case commandChannel = "command channel"
    case agreement
    case vote
    case configuration
    case cache
    case idSequence = "id sequence"
    case node
    case cleanup
    case sessionFile = "session file"
    case unnamed = "recipe"
}

extension RecipeEvent {
    package init(
        _ kind: Kind, of recipe: RecipeLabel, at path: String, after duration: Duration? = nil, token: UInt64? = nil,
        reason: String? = nil
    ) {
        self.init(kind, of: recipe.rawValue, at: path, after: duration, token: token, reason: reason)
    }

    /// The recipe, or `nil` if a program has made the event with a name of its own.
    package var label: RecipeLabel? { RecipeLabel(rawValue: recipe) }
}

extension RecipeStep {
    package init(_ kind: Kind, of recipe: RecipeLabel, at path: String) {
        self.init(kind, of: recipe.rawValue, at: path)
    }

    /// The recipe, or `nil` if a program has made the step with a name of its own.
    package var label: RecipeLabel? { RecipeLabel(rawValue: recipe) }
}
