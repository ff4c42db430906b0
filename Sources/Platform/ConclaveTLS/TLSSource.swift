import ConclaveIdentity
import ConclaveSystem
import Synchronization

/// Provides the TLS context for new connections, and reloads it when its files change. Existing connections keep their
/// context.
///
/// A changed file is used only if it adds no ``TLSProblem``. The key and the trust store are reloaded independently, so
/// that a bad certificate cannot delay a new revocation list.
package final class TLSSource: Sendable {
    package struct Change: Equatable, Sendable {
        /// Whether there is a new context.
        package var isReloaded = false
        /// Why a changed file was not loaded.
        package var problem: SecurityError?
        /// Warnings about the newly loaded context.
        package var remarks: [String] = []

        package static let none = Change()
        package static let reloaded = Change(isReloaded: true)
    }

    private typealias Stamps = (key: [PrivateFile.Stamp?], trust: [PrivateFile.Stamp?])

    private struct State {
        var context: TLSContext
        /// `used` describes the files from which the context was built, and `seen` the files at the last check.
        var used: Stamps
        var seen: Stamps
        /// When to reload even without a change, because a certificate or revocation list becomes valid then.
        var retry: CalendarTime?
    }

    private let state: Mutex<State>
    private let isRefreshing = Atomic(false)

    /// Reads the key store and trust store that the settings name. Blocks.
    package init(_ settings: TLSSettings) throws(SecurityError) {
        // Take the stamps before reading the files, so that the next refresh notices a change made in between.
        let stamps = Self.stamps(settings)
        state = Mutex(State(context: try TLSContext(settings), used: stamps, seen: stamps))
    }

    package var context: TLSContext { state.withLock { $0.context } }

    /// Reloads the files if they have changed. Blocks.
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
            try TLSContext.localKey(old.settings, old.library)
        }
        var kept: [String] = []
        let trust = read(stamps.trust != next.used.trust) { () throws(SecurityError) in
            try Self.trust(after: old, at: now, kept: &kept)
        }
        if let start = key?.certificate.start, now < start { next.retry = start }
        if let start = trust?.requiredLists?.notYetValid(at: now).first?.start {
            next.retry = min(start, next.retry ?? start)
        }
        let before = TLSProblem.all(in: old, at: now)
        let halves: [(LocalKey?, TrustStore?)] = key != nil && trust != nil ? [(nil, trust), (key, nil)] : []
        for (key, trust) in [(key, trust)] + halves where key != nil || trust != nil {
            do throws(SecurityError) {
                let context = try TLSContext(old.settings, key ?? old.own, trust ?? old.trust, old.library)
                let flaws = TLSProblem.all(in: context, at: now) + TLSProblem.losses(from: old, to: context)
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

    /// Reads the new trust store. If it lacks a usable revocation list for a CA that had one, that CA's old list is
    /// kept and a warning is added to `kept`. The file is not rejected, because its other lists may contain new
    /// revocations.
    private static func trust(
        after old: TLSContext, at now: CalendarTime, kept: inout [String]
    ) throws(SecurityError) -> TrustStore {
        let trust = try TrustStore(old.settings, old.library)
        var lists: [[UInt8]] = []
        for flaw in TLSProblem.all(in: try TLSContext(old.settings, nil, trust, old.library), at: now) {
            guard case .noList(let issuer) = flaw.kind, flaw.isWorse(than: old, [], at: now) else { continue }
            lists += old.trust.encodedLists.filter { $0.issuer == issuer }.map(\.der)
            kept.append("\(flaw) once its old CRL has expired, or after a restart")
        }
        return lists.isEmpty ? trust : try TrustStore(old.settings, keeping: lists, old.library)
    }

    private static func stamps(_ settings: TLSSettings) -> Stamps {
        (settings.keyFiles.map(PrivateFile.stamp), settings.trustFiles.map(PrivateFile.stamp))
    }

    /// Runs ``refresh(at:)`` on another thread, because a disk may stall. Does nothing while an earlier call is still
    /// running.
    package func refreshInBackground(_ completion: @escaping @Sendable (Change) -> Void = { _ in }) {
        guard !isRefreshing.exchange(true, ordering: .acquiring) else { return }
        do {
            _ = try ThreadHandle(name: "conclave-keys") { [self] in
                let change = refresh()
                isRefreshing.store(false, ordering: .releasing)
                completion(change)
            }
        } catch {
            isRefreshing.store(false, ordering: .releasing)
            completion(Change(problem: SecurityError(error.description)))
        }
    }
}
