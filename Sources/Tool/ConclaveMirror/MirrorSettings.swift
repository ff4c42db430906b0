import ConclaveCore

/// What is mirrored, and within which limits.
package struct MirrorSettings: Sendable {
    let into: String
    /// Sorted; none lies below another.
    let roots: [NodePath]
    let access: MirrorAccess
    package var limitBytes = Limits.mirroredBytes.value
    /// How often both sides are read wholly: no watch tells of permissions, or of strangers who write the copy.
    package var compareEvery = Duration.seconds(60)
    /// Whether a copy of other subtrees, or of another ensemble, may be replaced.
    package var adopts = false
    /// Of the credentials for the source.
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
