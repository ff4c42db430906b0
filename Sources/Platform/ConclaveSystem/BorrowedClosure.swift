import Synchronization

/// A closure that is neither `Sendable` nor escaping, lent to another task while the task that owns it waits.
///
/// It runs on the owner's actor, whichever task calls it.
// SAFETY: The owner waits during the loan. Only the task that sets `hasBegun` takes `body` and writes `result`. Other
// tasks read `result` only after `hasEnded` is set. The owner takes `result` last, provided that no call of `run`
// outlives the borrower.
package final class BorrowedClosure<R, Failure: Error>: @unchecked Sendable {
    private let hasBegun = Atomic(false)
    private let hasEnded = Atomic(false)
    private let owner: (any Actor)?
    private var body: (() async throws(Failure) -> R)?
    private var result: Result<R, Failure>?

    private init(owner: (any Actor)?) { self.owner = owner }

    /// Lends the body to `borrower`, and runs the body afterwards if the borrower has not run it.
    ///
    /// - Parameter borrower: runs outside the owner's actor, which the body may keep busy. If the borrower calls
    ///   ``run()``, it must wait for that call to return.
    package static func lend(
        _ body: () async throws(Failure) -> R, isolation: isolated (any Actor)? = #isolation,
        to borrower: @concurrent @Sendable (BorrowedClosure) async -> Void
    ) async -> Result<R, Failure> {
        let lent = BorrowedClosure(owner: isolation)
        await withoutActuallyEscaping(body) { body in
            // Capturing `isolation` keeps this closure on the owner's actor.
            _ = isolation
            lent.body = body
            await borrower(lent)
            await lent.run()
        }
        guard lent.hasEnded.load(ordering: .acquiring), let result = lent.result.take() else {
            preconditionFailure(
                "an instrument returned while the operation that it wraps was still running")
        }
        return result
    }

    /// Runs the body, unless an earlier call has already started it.
    ///
    /// - Returns: the body's error, if the body has finished by throwing.
    @discardableResult
    package func run() async -> (any Error)? {
        if !hasBegun.exchange(true, ordering: .acquiringAndReleasing) { await run(on: owner) }
        guard hasEnded.load(ordering: .acquiring), case .failure(let error) = result else { return nil }
        return error
    }

    private func run(on owner: isolated (any Actor)?) async {
        // Clear the property, because the non-escaping closure must have no references left when the loan ends.
        guard let body = body.take() else { return }
        do throws(Failure) {
            result = .success(try await body())
        } catch {
            result = .failure(error)
        }
        hasEnded.store(true, ordering: .releasing)
    }
}

extension TaskLocal {
    /// Like `withValue`, but keeps `body` on the caller's actor. The closure of `withValue` stays on that actor only if
    /// it captures `isolation`.
    package func bind<R>(
        _ value: Value, isolation: isolated (any Actor)? = #isolation, during body: () async throws -> R
    ) async rethrows -> R {
        try await withValue(value) {
            _ = isolation
            return try await body()
        }
    }
}
