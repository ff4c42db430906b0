import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Tells contenders from nodes that only look like some: below `/locks/customers` there may be `/locks/customers/0000004711`,
/// which is another lock and stays.
///
/// Whatever ends in a number contends, so that other libraries are respected. Names of the usual forms are believed; the
/// others are looked at once: who contends goes with a session.
package struct ForeignNodes: Hashable, Sendable {
    /// What stays, and does not contend.
    package private(set) var known: Set<NodeName> = []
    /// What contends under an unusual name.
    private var believed: Set<NodeName> = []
    /// What was gone at the look. That holds for one listing: an empty container is removed, and made again by its next user.
    private var missed: Set<NodeName> = []

    package init(known: Set<NodeName> = []) { self.known = known }

    /// Those of the names that have to be looked at.
    package func suspects(among names: [String], before own: ContenderName? = nil) -> [String] {
        names.filter { text in
            guard !Self.hasStandardName(text), let name = ContenderName(text), own.map({ name < $0 }) ?? true else {
                return false
            }
            return !known.contains(text) && !believed.contains(text) && !missed.contains(text)
        }
    }

    /// Takes what a look at each of these has brought. Who cannot be looked at may be one.
    package mutating func learn(_ names: [String], _ readings: [ReadResult]) {
        for (name, reading) in zip(names, readings) {
            switch reading {
            case .data(let node) where !node.stat.isOfSession: known.insert(NodeName(name))
            case .failed(let error) where error.code == .noNode: missed.insert(NodeName(name))
            default: believed.insert(NodeName(name))
            }
        }
    }

    /// To be called with each new listing.
    package mutating func relisted() { missed = [] }

    /// Looks at all suspects among the children of a path; no request if there are none.
    mutating func look(
        at names: [String], below path: String, before own: ContenderName?, with client: ZooKeeperClient
    ) async throws(ZooKeeperError) {
        relisted()
        while true {
            let batch = Array(suspects(among: names, before: own).prefix(RecipeLimits.readBatch.value))
            if batch.isEmpty { return }
            learn(batch, try await client.read(batch.map { .data(NodePath.text(of: $0, below: path)) }))
        }
    }

    /// The names without those that are known not to contend.
    package func without(_ names: [String]) -> [String] {
        known.isEmpty && missed.isEmpty ? names : names.filter { !known.contains($0) && !missed.contains($0) }
    }

    /// Curator's protected form, which is ours too, and kazoo's.
    static func hasStandardName(_ name: String) -> Bool {
        var name = name
        return name.withUTF8 { bytes in
            func has(_ word: StaticString, at place: Int) -> Bool {
                word.withUTF8Buffer { word in
                    place >= 0 && place + word.count <= bytes.count
                        && word.indices.allSatisfy { bytes[place + $0] == word[$0] }
                }
            }
            // Ids are drawn with persistent nodes of that form.
            if has("_c_", at: 0) { return !has("-id-", at: bytes.count - 14) }
            return bytes.count > 40 && (has(ContenderMarks.kazooLock, at: 32) || has(ContenderMarks.kazooRead, at: 32))
        }
    }
}
