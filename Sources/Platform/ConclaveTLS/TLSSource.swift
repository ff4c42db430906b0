import ConclaveIdentity
import ConclaveSystem
import Synchronization

/// The context for new connections, made again when its files change. Connections keep the one that they began with.
///
/// Key and trust store are replaced each on its own, and only by what has no new ``TLSFlaw``: a bad certificate must not hold a
/// new revocation list back.
package final class TLSSource: Sendable {
    package struct Change: Equatable, Sendable {
        /// Whether there is a new context.
        package var isReloaded = false
        /// Why something that has changed is not in use.
        package var problem: SecurityError?
        /// What is odd about that which is.
        package var remarks: [String] = []

        package static let none = Change()
        package static let reloaded = Change(isReloaded: true)
    }

    private typealias Stamps = (key: [PrivateFile.Stamp?], trust: [PrivateFile.Stamp?])

    private struct State {
        var context: TLSContext
        /// Of the files that it was made of, and of those that were last looked at.
        var used: Stamps
        var seen: Stamps
        /// When a certificate or a revocation list that has come too early begins.
        var retry: CalendarTime?
    }

    private let state: Mutex<State>
    private let isLooking = Atomic(false)

    /// Reads the files. Blocks.
    package init(_ settings: TLSSettings) throws(SecurityError) {
        // Before the files are read: a change in between is then seen the next time.
        let stamps = Self.stamps(settings)
        state = Mutex(State(context: try TLSContext(settings), used: stamps, seen: stamps))
    }

    package var context: TLSContext { state.withLock { $0.context } }

    /// Looks whether the files have changed, and reads them if so. Blocks.
    package func refresh(at now: CalendarTime = CalendarTime(SystemClock.wallTime())) -> Change {
        var next = state.withLock { $0 }
        let (old, stamps) = (next.context, Self.stamps(next.context.settings))
        guard stamps != next.seen || next.retry.map({ $0 <= now }) == true else { return .none }
        (next.seen, next.retry) = (stamps, nil)
        defer { state.withLock { [next] in $0 = next } }
        var change = Change()
        func read<Value>(_ isNew: Bool, _ body: () throws(SecurityError) -> Value?) -> Value? {
            do { return isNew ? try body() : nil } catch { change.problem = change.problem ?? error }
            return nil
        }
        let key = read(stamps.key != next.used.key) { () throws(SecurityError) in
            try TLSContext.ownKey(old.settings, old.library)
        }
        var kept: [String] = []
        let trust = read(stamps.trust != next.used.trust) { () throws(SecurityError) in
            try Self.trust(after: old, at: now, kept: &kept)
        }
        if let start = key?.certificate.start, now < start { next.retry = start }
        if let start = trust?.revocations?.notYetValid(at: now).first?.start {
            next.retry = min(start, next.retry ?? start)
        }
        let before = TLSFlaw.all(in: old, at: now)
        let halves: [(OwnKey?, TrustStore?)] = key != nil && trust != nil ? [(nil, trust), (key, nil)] : []
        for (key, trust) in [(key, trust)] + halves where key != nil || trust != nil {
            do throws(SecurityError) {
                let context = try TLSContext(old.settings, key ?? old.own, trust ?? old.trust, old.library)
                let flaws = TLSFlaw.all(in: context, at: now) + TLSFlaw.losses(from: old, to: context)
                if let worse = flaws.first(where: { $0.isWorse(than: old, before, at: now) }) {
                    throw SecurityError(worse.description)
                }
                next.context = context
                next.used = (key == nil ? next.used.key : stamps.key, trust == nil ? next.used.trust : stamps.trust)
                (change.isReloaded, change.remarks) = (true, flaws.filter { !before.contains($0) }.map(\.description))
                if trust != nil { change.remarks += kept }
                break
            } catch {
                change.problem = change.problem ?? error
            }
        }
        return change
    }

    /// Reads the trust store. Where it has no usable list of a CA that had one, the old list stays: the rest of the file may
    /// revoke something.
    private static func trust(
        after old: TLSContext, at now: CalendarTime, kept: inout [String]
    ) throws(SecurityError) -> TrustStore {
        let trust = try TrustStore(old.settings, old.library)
        var lists: [[UInt8]] = []
        for flaw in TLSFlaw.all(in: try TLSContext(old.settings, nil, trust, old.library), at: now) {
            guard case .noList(let issuer) = flaw.kind, flaw.isWorse(than: old, [], at: now) else { continue }
            lists += old.trust.encodedLists.filter { $0.issuer == issuer }.map(\.der)
            kept.append("\(flaw) once its old CRL has ended, or after a restart")
        }
        return lists.isEmpty ? trust : try TrustStore(old.settings, keeping: lists, old.library)
    }

    private static func stamps(_ settings: TLSSettings) -> Stamps {
        (settings.keyFiles.map(PrivateFile.stamp), settings.trustFiles.map(PrivateFile.stamp))
    }

    /// Does so on another thread, since a disk may stall. Nothing happens while an earlier call is under way.
    package func refreshAside(_ completion: @escaping @Sendable (Change) -> Void = { _ in }) {
        guard !isLooking.exchange(true, ordering: .acquiring) else { return }
        do {
            _ = try ThreadHandle(name: "conclave-keys") { [self] in
                let change = refresh()
                isLooking.store(false, ordering: .releasing)
                completion(change)
            }
        } catch {
            isLooking.store(false, ordering: .releasing)
            completion(Change(problem: SecurityError(error.description)))
        }
    }
}
