/// Chooses how many nodes to read with one request, so that replies stay small even if the nodes are large.
///
/// After the first batch, the count is how many nodes of the last batch's largest size fit into
/// ``RecipeLimits/readBatchBytes``.
struct ReadBatch {
    private(set) var count: Int

    /// - Parameter count: the number of nodes in the first batch.
    init(count: Int) { self.count = count }

    /// Adjusts the count to the size in bytes of the largest node in the last batch.
    mutating func learn(_ largest: Int?) {
        guard let largest else { return }
        count = max(1, min(RecipeLimits.readBatch.value, RecipeLimits.readBatchBytes.value / max(1, largest)))
    }
}
