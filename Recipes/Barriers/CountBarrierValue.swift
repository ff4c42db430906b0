import RecipeLayouts

/// The data of a count barrier's node: how many members must arrive, and which recent rounds were broken.
///
/// ```
/// 64
/// broken 3 17
/// ```
///
/// The node's version is the round number. Opening a round writes the node, which wakes all waiters.
package struct CountBarrierValue: Hashable, Sendable {
    /// How many broken rounds are remembered.
    package static var brokenLimit: Int { RecipeLimits.brokenRounds.value }

    package let count: Int
    package private(set) var brokenRounds: [Int32]

    package init(count: Int) {
        self.count = count
        brokenRounds = []
    }

    /// Parses a node's data; returns `nil` if the node is not a count barrier.
    package init?(_ bytes: [UInt8]) {
        guard let text = String(validating: bytes, as: UTF8.self) else { return nil }
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        guard let count = RecipeMarks.barrierCount(bytes) else { return nil }
        self.count = count
        brokenRounds = []
        guard lines.count > 1 else { return }
        let words = lines[1].split(separator: " ")
        guard words.first == "broken" else { return nil }
        brokenRounds = words.dropFirst().compactMap { Int32($0) }
    }

    package mutating func markBroken(_ round: Int32) {
        brokenRounds.append(round)
        brokenRounds = Array(brokenRounds.suffix(Self.brokenLimit))
    }

    /// Returns whether the round would still be listed if it had been broken.
    func remembers(_ round: Int32) -> Bool { brokenRounds.count < Self.brokenLimit || brokenRounds[0] <= round }

    package var bytes: [UInt8] {
        var text = String(count)
        if !brokenRounds.isEmpty { text += "\nbroken " + brokenRounds.map { String($0) }.joined(separator: " ") }
        return Array(text.utf8)
    }
}
