import ConclaveCore

/// An error that stops a mirror until an operator intervenes.
package struct MirrorRefusal: Error, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

/// Distinguishes real changes at the source from an operator's mistakes, such as a wrong address or wrong credentials,
/// which must not empty the copy.
struct MirrorGuard {
    private let into: String
    /// The last verified lists of mirrored subtrees (*roots*), and the source session that verified them. The
    /// destination stores one such list in its ``MirrorStatus``. Both the old and the new list are kept here, because
    /// the write of the new status may or may not have taken effect.
    private var seen: (session: SessionID, roots: [[MirrorStatus.Root]])?

    init(into: String) { self.into = into }

    /// Remembers the roots of the accepted status and of the next status, as verified in this source session.
    mutating func note(_ roots: [[MirrorStatus.Root]], in session: SessionID) { seen = (session, roots) }

    /// Throws unless the roots in the copy's status match the roots at the source.
    ///
    /// A root may be deleted or re-created only if the source is known to be the same ensemble: either the session is
    /// unchanged, or another root still has the same creation time.
    func checkRoots(
        of status: MirrorStatus, against roots: [MirrorStatus.Root], in session: SessionID, adopts: Bool
    ) throws(MirrorRefusal) {
        let isSameSource =
            seen?.session == session && seen?.roots.contains(status.roots) == true
            || roots.contains { $0.created > 0 && status.roots.contains($0) }
        for root in roots where root.isAbsent {
            guard let old = status.roots.first(where: { $0.path == root.path }), old.isAbsent || isSameSource else {
                throw MirrorRefusal("\(root.path) cannot be mirrored: there is no such node")
            }
        }
        guard !adopts else { return }
        for old in status.roots where !old.isAbsent && !roots.contains(old) {
            guard roots.contains(where: { $0.path == old.path }) else {
                throw foreign(old.path.visible() + " would be removed")
            }
            guard isSameSource else { throw foreign(old.path.visible() + " was created at another time") }
        }
    }

    /// Throws if the copy would lose nodes. `lost` holds the copied nodes that the new credentials cannot read.
    func checkNothingIsLost(_ lost: [NodePath]) throws(MirrorRefusal) {
        guard let text = Self.text(lost) else { return }
        throw MirrorRefusal(
            "\(into) has \(text), which the mirror may not read with these credentials (--from-auth); "
                + "nothing was changed; --adopt removes what it cannot read")
    }

    func foreign(_ reason: String) -> MirrorRefusal {
        MirrorRefusal("\(into) mirrors something else: \(reason); --adopt replaces the copy")
    }

    /// Formats paths for a message, as the first path and the number of others. Returns `nil` for an empty list.
    static func text(_ paths: [NodePath]) -> String? {
        paths.min().map { $0.text.visible() + (paths.count > 1 ? " and \((paths.count - 1).grouped) more" : "") }
    }
}
