/// How many nodes to read with one request, so that answers stay short whatever lies in them.
///
/// A few at first; then as many as fit into ``RecipeLimits/readBatchBytes`` if they are like the largest of the last ones.
struct ReadBatch {
    private(set) var count: Int

    /// - Parameter count: how many are read first.
    init(count: Int) { self.count = count }

    /// Takes the length of the longest that was read.
    mutating func learn(_ largest: Int?) {
        guard let largest else { return }
        count = max(1, min(RecipeLimits.readBatch.value, RecipeLimits.readBatchBytes.value / max(1, largest)))
    }
}
