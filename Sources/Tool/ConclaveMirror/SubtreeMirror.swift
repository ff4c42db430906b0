import ConclaveClient
import ConclaveCore

/// Replicates subtrees of one ensemble to another. Each round reads the source's changes and writes them to the copy.
package struct SubtreeMirror {
    package enum Side: Sendable { case source, target }

    /// The error of a round that was interrupted by a failed request to the source or the target.
    package struct Interruption: Error {
        package let side: Side
        package let cause: ZooKeeperError

        /// Whether a retry may succeed, as after a lost connection, an overflow of events or another client's write to
        /// the copy.
        package var isTransient: Bool {
            cause.code.isOutage || [.throttled, .badVersion, .nodeExists, .noNode, .notEmpty].contains(cause.code)
        }
    }

    private let runtime: any ClientRuntime
    private let from: any SessionSource
    private let to: any SessionSource
    private var settings: MirrorSettings
    private let warn: @Sendable (String) -> Void
    /// The image of the source. It is kept across reconnections, so unchanged data is not transferred again.
    private var image: SourceImage
    private var safety: MirrorGuard
    private var source: MirrorSource?
    private var target: MirrorTarget?
    /// When both sides are next compared in full, or `nil` if the next round must do so.
    private var nextComparison: Instant?
    private var nextStatus = Instant.start

    /// How often the status is written while nothing changes.
    private static let heartbeat = Duration.seconds(1)
    /// The pause after a successful round. After a failed round, or while standing by, `backoff` applies instead.
    private static let pause = Duration.milliseconds(100)
    private static let backoff = Duration.milliseconds(500)

    package init(
        from: any SessionSource, to: any SessionSource, _ settings: MirrorSettings,
        warn: @escaping @Sendable (String) -> Void
    ) {
        (self.from, self.to, self.settings, self.warn) = (from, to, settings, warn)
        runtime = to.runtime
        image = SourceImage(roots: settings.roots)
        safety = MirrorGuard(into: settings.into)
    }

    /// Runs rounds until the task is cancelled, or one fails for a reason that is not transient.
    ///
    /// - Parameter report: receives the outcome of each ``round()``, except for an error that ends the mirror.
    package mutating func follow(_ report: (Result<MirrorStatus?, Interruption>) -> Void) async throws {
        while true {
            try Task.checkCancellation()
            var status: MirrorStatus?
            do {
                status = try await round()
                report(.success(status))
            } catch let interruption as Interruption where interruption.isTransient {
                report(.failure(interruption))
            }
            try await runtime.sleep(for: status == nil ? Self.backoff : Self.pause)
        }
    }

    /// Copies every change that the source had committed when it was called.
    ///
    /// - Returns: the published status, or `nil` while another mirror is active.
    /// - Throws: ``Interruption`` or ``MirrorRefusal``.
    package mutating func round() async throws -> MirrorStatus? {
        var written: [NodePath: MirroredNode]?
        if let due = nextComparison, runtime.now >= due {
            (written, nextComparison) = (target.take()?.nodes, nil)
        }
        var side = Side.source
        do {
            // The source and the target are taken out of `self` and put back only on success, so an error reopens them.
            var source: MirrorSource
            if let known = self.source.take() {
                source = known
            } else {
                nextComparison = nil
                source = try await MirrorSource(from.session, settings)
            }
            side = .target
            guard let status = try await openTarget(for: source) else { return nil }
            safety.note([status.roots], in: source.session)
            if let known = written.take(),
                let text = MirrorGuard.text(target?.nodes.keys.filter { known[$0] == nil } ?? [])
            {
                warn("another client has created \(text) in the copy; nodes that the source lacks are deleted")
            }
            side = .source
            let (began, wholly) = (runtime.wallTime, nextComparison == nil)
            let (through, isExact) = try await source.refresh(&image, wholly: wholly, warn: warn)
            if !settings.adopts, let before = status.throughZxid, through < before {
                throw safety.foreign("the copy is at \(before), the source only at \(through)")
            }
            try review(status, source.roots)
            safety.note([status.roots, source.roots], in: source.session)
            self.source = source
            if wholly { nextComparison = runtime.now.advanced(by: settings.compareEvery) }
            var new = MirrorStatus(roots: source.roots)
            (new.through, new.time, new.exact) = ("\(through)", began.milliseconds, isExact)
            (new.nodes, new.leftOut) = (image.nodes.count, image.leftOut.count)
            side = .target
            let isDue = wholly || new.roots != status.roots || runtime.now >= nextStatus
            var target = self.target.take()
            try await target?.write(image, new, isDue: isDue)
            if isDue { nextStatus = runtime.now.advanced(by: Self.heartbeat) }
            (self.target, image.changed, settings.adopts) = (target, [], false)
            return target?.status
        } catch let error as ZooKeeperError {
            throw Interruption(side: side, cause: error)
        }
    }

    private mutating func openTarget(for source: MirrorSource) async throws -> MirrorStatus? {
        if let status = target?.status {
            try accept(status, source)
            return status
        }
        let opened = try await MirrorTarget.open(to.session, settings, roots: source.roots) {
            try accept($0, source)
        }
        if let opened { image.changed = Set(opened.nodes.keys).union(image.nodes.keys) }
        target = opened
        return opened?.status
    }

    private func accept(_ status: MirrorStatus, _ source: MirrorSource) throws(MirrorRefusal) {
        try safety.checkRoots(of: status, against: source.roots, in: source.session, adopts: settings.adopts)
    }

    /// Throws or warns if the copy is about to lose nodes because they are now skipped or because a root was deleted.
    private func review(_ status: MirrorStatus, _ roots: [MirrorStatus.Root]) throws(MirrorRefusal) {
        guard let target else { return }
        let lost = image.changed.filter { image.leftOut.contains($0) && target.nodes[$0] != nil }
        if !settings.adopts, settings.access.hasIdentity, target.fingerprint != settings.fingerprint {
            try safety.checkNothingIsLost(Array(lost.intersection(image.denied)))
        }
        if let text = MirrorGuard.text(Array(lost)) { warn("skipped nodes are deleted from the copy: \(text)") }
        for root in roots where root.isAbsent && !status.roots.contains(root) {
            warn("\(root.path) was deleted at the source, and so is its copy; it is copied again when it is back")
        }
    }
}
