import ConclaveClient
import ConclaveCore
import ConclaveSystem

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

    package static let nodeBytes = Limits.mirroredNode.value

    package init(into: String, roots: [NodePath], access: MirrorAccess) {
        self.into = into
        self.roots = Set(roots).filter {
            !sequence(first: $0, next: \.parent).dropFirst().contains(where: roots.contains)
        }.sorted()
        self.access = access
    }

    func check(bytes: Int, of side: String) throws(ToolFailure) {
        if bytes > limitBytes { throw ToolFailure("\(side) has more than \(limitBytes >> 20) MiB; see --max-size") }
    }
}

/// Keeps subtrees of one ensemble as a copy in another, round by round.
package struct SubtreeMirror {
    /// A round has failed for a reason that may pass.
    package struct Interruption: Error {
        let side: String
        let cause: ZooKeeperError
    }

    private let from: any SessionSource
    private let to: any SessionSource
    private var settings: MirrorSettings
    private let warn: @Sendable (String) -> Void
    /// Outlives connections, so data that has not changed crosses the link once.
    private var picture: MirrorPicture
    private var source: MirrorSource?
    private var target: MirrorTarget?
    /// `nil` if the next round has to read everything.
    private var nextComparison: Instant?
    private var nextStatus = Instant.start

    /// How often the status is written while nothing changes.
    private static let heartbeat = Duration.seconds(1)
    /// A link has broken, events have piled up, or somebody else has written the copy.
    private static let passing: Set<ZooKeeperError.Code> = [
        .connectionLoss, .unreachable, .sessionExpired, .sessionMoved, .operationTimeout, .requestTimeout, .throttled,
        .badVersion, .nodeExists, .noNode, .notEmpty,
    ]

    package init(
        from: any SessionSource, to: any SessionSource, _ settings: MirrorSettings,
        warn: @escaping @Sendable (String) -> Void
    ) {
        (self.from, self.to, self.settings, self.warn) = (from, to, settings, warn)
        picture = MirrorPicture(roots: settings.roots)
    }

    /// Copies every change that the source had committed when it was called.
    ///
    /// - Returns: what readers are told; `nil` while another mirror is on duty.
    /// - Throws: ``Interruption``, after which another round may follow; anything else needs a person.
    package mutating func round() async throws -> MirrorStatus? {
        if let due = nextComparison, SystemClock.now() >= due { (target, nextComparison) = (nil, nil) }
        var side = "source"
        do {
            // Each is put back only after it has worked.
            var source: MirrorSource
            if let known = self.source.take() {
                source = known
            } else {
                nextComparison = nil
                source = try await MirrorSource(from.session, settings)
            }
            side = "target"
            guard let status = try await openTarget(for: source) else { return nil }
            side = "source"
            let (began, wholly) = (SystemClock.wallTime(), nextComparison == nil)
            let (through, isExact) = try await source.refresh(&picture, wholly: wholly, warn: warn)
            if !settings.adopts, let before = status.through.flatMap(MomentText.zxid), through < before {
                throw foreign("the copy is at \(before), the source only at \(through)")
            }
            self.source = source
            if wholly { nextComparison = SystemClock.now().advanced(by: settings.compareEvery) }
            var new = MirrorStatus(roots: source.roots)
            (new.through, new.time, new.exact) = ("\(through)", began.milliseconds, isExact)
            (new.nodes, new.leftOut) = (picture.nodes.count, picture.leftOut.count)
            side = "target"
            let isDue = wholly || SystemClock.now() >= nextStatus
            var target = self.target.take()
            try await target?.write(picture, new, isDue: isDue)
            if isDue { nextStatus = SystemClock.now().advanced(by: Self.heartbeat) }
            (self.target, picture.changed, settings.adopts) = (target, [], false)
            return target?.status
        } catch let error as ZooKeeperError {
            if Self.passing.contains(error.code) { throw Interruption(side: side, cause: error) }
            throw ToolFailure("\(side): \(Tool.failure(error).message)")
        }
    }

    private mutating func openTarget(for source: MirrorSource) async throws -> MirrorStatus? {
        if let status = target?.status {
            try accept(status, source.roots)
            return status
        }
        let opened = try await MirrorTarget.open(to.session, settings, roots: source.roots) {
            try accept($0, source.roots)
        }
        if let opened { picture.changed = Set(opened.nodes.keys).union(picture.nodes.keys) }
        target = opened
        return opened?.status
    }

    private func accept(_ status: MirrorStatus, _ roots: [MirrorStatus.Root]) throws(ToolFailure) {
        guard !settings.adopts, let lost = status.roots.first(where: { !roots.contains($0) }) else { return }
        let isNamed = roots.contains { $0.path == lost.path }
        throw foreign(lost.path.visible() + (isNamed ? " was created at another time" : " would be removed"))
    }

    private func foreign(_ reason: String) -> ToolFailure {
        ToolFailure("\(settings.into) mirrors something else: \(reason); --adopt replaces the copy")
    }
}
