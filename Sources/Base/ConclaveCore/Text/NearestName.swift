/// Suggests the intended name for a misspelt one.
package enum NearestName {
    /// Returns the candidate closest to `name`, if it is close enough for the difference to be a typo.
    ///
    /// The comparison ignores case and uses only the first 64 characters. Cost: at most the product of the two lengths
    /// for each candidate.
    package static func suggestion(for name: String, among candidates: some Sequence<String>) -> String? {
        let name = Array(name.lowercased().unicodeScalars.prefix(64))
        var best: (candidate: String, distance: Int)?
        for candidate in candidates {
            let letters = Array(candidate.lowercased().unicodeScalars.prefix(64))
            guard let distance = distance(name, letters, limit: max(1, candidate.unicodeScalars.count / 3)) else {
                continue
            }
            if let found = best, (found.distance, found.candidate) <= (distance, candidate) { continue }
            best = (candidate, distance)
        }
        return best?.candidate
    }

    /// Returns whether two names differ by at most one typo, apart from their ``plain(_:)`` form.
    package static func areAlike(_ left: String, _ right: String) -> Bool {
        let (left, right) = (plain(left).unicodeScalars.prefix(64), plain(right).unicodeScalars.prefix(64))
        return distance(Array(left), Array(right), limit: 1) != nil
    }

    /// Returns a form of a name that is the same for `maxRate`, `MaxRate`, `max_rate` and `max-rate`.
    package static func plain(_ name: String) -> String { name.lowercased().filter { $0 != "_" && $0 != "-" } }

    /// Returns the edit distance, counting insertions, deletions, substitutions and swaps of adjacent characters, or
    /// `nil` if it exceeds the limit.
    private static func distance(_ left: [Unicode.Scalar], _ right: [Unicode.Scalar], limit: Int) -> Int? {
        guard abs(left.count - right.count) <= limit else { return nil }
        var beforeLast = Array(0...right.count)
        var last = beforeLast
        for (i, a) in left.enumerated() {
            var row = last
            row[0] = i + 1
            for (j, b) in right.enumerated() {
                row[j + 1] = min(last[j] + (a == b ? 0 : 1), last[j + 1] + 1, row[j] + 1)
                if i > 0, j > 0, a == right[j - 1], left[i - 1] == b {
                    row[j + 1] = min(row[j + 1], beforeLast[j - 1] + 1)
                }
            }
            // No later row has a smaller minimum.
            guard row.contains(where: { $0 <= limit }) else { return nil }
            (beforeLast, last) = (last, row)
        }
        return last[right.count] <= limit ? last[right.count] : nil
    }
}
