import ConclaveCore

/// The subtrees that a mirror copies, their destination, and the mirror's limits.
package struct MirrorSettings: Sendable {
    let into: String
    /// The roots of the mirrored subtrees, sorted. No root lies below another.
    let roots: [NodePath]
    let access: MirrorAccess
    package var limitBytes = Limits.mirroredBytes.value
    /// How often both sides are read in full. No watch reports changed ACLs, or writes to the copy by other clients.
    package var compareEvery = Duration.seconds(60)
    /// Whether the mirror may overwrite an existing copy of other subtrees or of another ensemble.
    package var adopts = false
    /// A short hash of the credentials for the source, with which the mirror detects that they have changed.
    package var fingerprint: [UInt8] = []

    package static let nodeBytes = Limits.mirroredNode.value

    package init(into: String, roots: [NodePath], access: MirrorAccess) {
        self.into = into
        self.roots = Set(roots).filter {
            !sequence(first: $0, next: \.parent).dropFirst().contains(where: roots.contains)
        }.sorted()
        self.access = access
    }

    func check(bytes: Int, of side: String) throws(MirrorRefusal) {
        if bytes > limitBytes { throw MirrorRefusal("\(side) has more than \(limitBytes >> 20) MiB; see --max-size") }
    }
}
