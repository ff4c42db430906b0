/// The host and process of a candidate that has no identity, in its node's name:
/// `_c_<uuid>-web-3:4711-latch-<number>`.
///
/// A lock's holder stores them as its node's data. A candidate's data must stay empty, because programs route requests
/// to the leader's identity, and would take the process id for a port. Curator and kazoo read only the ends of a name.
package enum CandidateLabel {
    /// The length of `_c_<uuid>-`.
    private static let idBytes = 40

    /// Returns the text that precedes ``ContenderMarks/latch`` in the name. It has no slash, and no space, which
    /// separates a name from its token in the election's node.
    package static func text(for process: String) -> String {
        let kept = process.map { $0.isASCII && ($0.isLetter || $0.isNumber || ".:-".contains($0)) ? $0 : "_" }
        return String(kept) + "-"
    }

    /// Returns the host and process in a node's name. The result is empty if the name has none.
    package static func process(in name: ArraySlice<UInt8>) -> [UInt8] {
        guard ContenderMarks.hasMarkedID(name), let parts = SequentialName(name), parts.has(ContenderMarks.latch)
        else { return [] }
        return Array(parts.prefix.dropFirst(idBytes).dropLast(ContenderMarks.latch.utf8CodeUnitCount + 1))
    }
}
