import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Identifies the children of a lock that look like contenders but are not. For example, `/locks/customers/0000004711`
/// may be a separate lock below the lock `/locks/customers`, and waiting for its deletion could take forever.
///
/// Names in Curator's and kazoo's formats are trusted. Any other child whose name ends in a sequence number is read
/// once, and counts as a contender only if it is ephemeral.
package struct ForeignNodes: Hashable, Sendable {
    /// The children that are not ephemeral, and therefore not contenders.
    package private(set) var known: Set<NodeName> = []
    /// The children with unusual names that count as contenders.
    private var contenders: Set<NodeName> = []
    /// The children that were gone when they were read. This is valid for one listing only, because an empty container
    /// is deleted and then created again by its next user.
    private var missed: Set<NodeName> = []

    package init(known: Set<NodeName> = []) { self.known = known }

    /// Returns the unusual names that have not been classified yet, limited to those that precede `own` if it is given.
    package func suspects(among names: [String], before own: ContenderName? = nil) -> [String] {
        names.filter { text in
            guard !Self.hasStandardName(text), let name = ContenderName(text), own.map({ name < $0 }) ?? true else {
                return false
            }
            return !known.contains(text) && !contenders.contains(text) && !missed.contains(text)
        }
    }

    /// Classifies children by the results of reading them. To be safe, an unreadable child counts as a contender.
    package mutating func learn(_ names: [String], _ readings: [ReadResult]) {
        for (name, reading) in zip(names, readings) {
            switch reading {
            case .data(let node) where !node.stat.isOfSession: known.insert(NodeName(name))
            case .failed(let error) where error.code == .noNode: missed.insert(NodeName(name))
            default: contenders.insert(NodeName(name))
            }
        }
    }

    /// Forgets which children were missing. It must be called for each new listing.
    package mutating func relisted() { missed = [] }

    /// Reads and classifies all unusual children in a new listing. It sends no request if there are none.
    mutating func inspect(
        at names: [String], below path: String, before own: ContenderName?, with client: ZooKeeperClient
    ) async throws(ZooKeeperError) {
        relisted()
        while true {
            let batch = Array(suspects(among: names, before: own).prefix(RecipeLimits.readBatch.value))
            if batch.isEmpty { return }
            learn(batch, try await client.read(batch.map { .data(NodePath.text(of: $0, below: path)) }))
        }
    }

    /// Returns `names` without the children that are known not to be contenders.
    package func without(_ names: [String]) -> [String] {
        known.isEmpty && missed.isEmpty ? names : names.filter { !known.contains($0) && !missed.contains($0) }
    }

    /// Whether the name has kazoo's format or Curator's protected format, which Conclave also uses.
    static func hasStandardName(_ name: String) -> Bool {
        var name = name
        return name.withUTF8 { bytes in
            func has(_ word: StaticString, at place: Int) -> Bool {
                word.withUTF8Buffer { word in
                    place >= 0 && place + word.count <= bytes.count
                        && word.indices.allSatisfy { bytes[place + $0] == word[$0] }
                }
            }
            // The id generator uses the same prefix for its persistent nodes, which are not contenders.
            if has("_c_", at: 0) { return !has("-id-", at: bytes.count - 14) }
            return bytes.count > 40 && (has(ContenderMarks.kazooLock, at: 32) || has(ContenderMarks.kazooRead, at: 32))
        }
    }
}
