import ConclaveCore

/// Why a mirror does not go on without an operator.
package struct MirrorRefusal: Error, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

/// Tells changes of the source from slips of an operator, which must not empty a copy.
struct MirrorGuard {
    private let into: String
    /// The roots that the copy's status may name, as they were seen in one session at the source.
    private var seen: (session: SessionID, roots: [[MirrorStatus.Root]])?

    init(into: String) { self.into = into }

    /// Notes that a status was accepted in a session, and which roots the next one will name.
    mutating func note(_ roots: [[MirrorStatus.Root]], in session: SessionID) { seen = (session, roots) }

    /// Whether a copy may follow a source.
    ///
    /// A root may go and come if the source is known to be the same: the session has lasted, or another root is still the same node.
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

    /// - Parameter lost: nodes of the copy that the mirror may not read now, with other credentials than before.
    func checkNothingIsLost(_ lost: [NodePath]) throws(MirrorRefusal) {
        guard let text = Self.text(lost) else { return }
        throw MirrorRefusal(
            "\(into) has \(text), which the mirror may not read with these credentials (--from-auth); "
                + "nothing was changed; --adopt removes what it cannot read")
    }

    func foreign(_ reason: String) -> MirrorRefusal {
        MirrorRefusal("\(into) mirrors something else: \(reason); --adopt replaces the copy")
    }

    /// The first path, and how many follow; `nil` if there is none.
    static func text(_ paths: [NodePath]) -> String? {
        paths.min().map { $0.text.visible() + (paths.count > 1 ? " and \((paths.count - 1).grouped) more" : "") }
    }
}
