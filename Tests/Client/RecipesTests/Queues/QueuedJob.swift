import Recipes

/// A queue item that is stored as JSON.
struct QueuedJob: Codable, QueueItem, Equatable {
    var number: Int
    var text = ""
}
