import ConclaveClient
import ConclaveCore
import Synchronization

package enum QueueClaiming {
    /// Whether a claim throws `badArguments` for an item that is too large to claim, instead of skipping it. Set by
    /// callers that fall back to taking the item.
    @TaskLocal package static var refusesLargeItems = false
}

extension QueueCore {
    /// Takes at least one item and at most `count`; `nil` if the caller does not wait and there is none.
    func take(upTo count: Int, _ patience: QueuePatience) async throws(ZooKeeperError) -> [Item]? {
        guard count > 0 else { return [] }
        return try await deadline(patience).limit { (expiry: Expiry) async throws(ZooKeeperError) -> [Item]? in
            try await self.get(waits: patience.waits, expiry) { sighting throws(ZooKeeperError) in
                try await self.takeNow(upTo: count, sighting)?.map(\.item)
            }
        }
    }

    /// Claims an item for a consumer; `nil` if the caller does not wait and there is none.
    func claim(_ patience: QueuePatience) async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        try await deadline(patience).limit { (expiry: Expiry) async throws(ZooKeeperError) -> QueueDelivery<Item>? in
            try await self.get(waits: patience.waits, expiry) { sighting throws(ZooKeeperError) in
                try await self.claimNow(sighting)
            }
        }
    }

    /// Calls `getNow` until it returns a value, waiting in the line of consumers between attempts. If `waits` is false,
    /// tries only once.
    private func get<Got: Sendable>(
        waits: Bool, _ expiry: Expiry, _ getNow: (QueueSighting?) async throws(ZooKeeperError) -> Got?
    ) async throws(ZooKeeperError) -> Got? {
        var place: Hold?
        var sighting: QueueSighting?
        defer { place?.abandon() }
        do throws(ZooKeeperError) {
            while true {
                if let got = try await getNow(sighting.take()) { return got }
                guard waits else { return nil }
                if place?.isLive != true { place = try await standInLine(takers) }
                sighting = try await waitForItem()
                // There is an item for the next waiter too, so leave the line now and let that waiter proceed in
                // parallel.
                if sighting?.hasSeveral == true {
                    place?.abandon()
                    place = nil
                }
            }
        } catch {
            throw explained(error, expiry)
        }
    }

    /// Takes free items in one transaction; `nil` if there are none.
    private func takeNow(upTo count: Int, _ sighting: QueueSighting?) async throws(ZooKeeperError) -> [QueueGot<Item>]?
    {
        while true {
            var drawn = try await draw(upTo: count, claims: false, from: sighting)
            if drawn.isEmpty { return nil }
            while !drawn.isEmpty {
                let chosen = drawn
                let taken = try await settle(&drawn) { () async throws(ZooKeeperError) in
                    let removals = chosen.flatMap { self.nodes.removal(of: $0.candidate, acl: self.settings.acl) }
                    _ = try await self.performOnce(taking: chosen.map(\.candidate)) { removals }
                    return chosen
                }
                if let taken { return taken }
            }
        }
    }

    /// Claims a free item; `nil` if there is none.
    private func claimNow(_ sighting: QueueSighting?) async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        while true {
            var drawn = try await draw(upTo: 1, claims: true, from: sighting)
            if client.scopes.isClosing {
                // The client is closing, so the item would not be processed, yet a claim would count as a delivery.
                state.withLock { $0.window.giveBack(drawn.map(\.candidate)) }
                throw ZooKeeperError.closing(at: settings.path)
            }
            guard let got = drawn.first else { return nil }
            do throws(ZooKeeperError) {
                let zxid = try await settle(&drawn) { () async throws(ZooKeeperError) in
                    try await self.claim(got.candidate)
                }
                if let zxid { return QueueDelivery(got, claimed: zxid, core: self) }
            } catch {
                // Another library has put an item so large that the claim exceeds the request size limit. Skip it; it
                // can only be taken.
                guard error.code == .badArguments, !QueueClaiming.refusesLargeItems else { throw error }
                state.withLock { $0.window.passOver(got.candidate) }
            }
        }
    }

    /// Runs a transaction that takes, claims or moves the drawn items, and records the outcome in the window.
    ///
    /// - Returns: `nil` if another client got one of the items first. That item is then removed from `drawn`.
    func settle<R: Sendable>(
        _ drawn: inout [QueueGot<Item>], _ transaction: @escaping @Sendable () async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R? {
        do throws(ZooKeeperError) {
            let result = try await client.runToEnd(transaction)
            state.withLock { state in
                for got in drawn { state.window.settleWon(got.candidate) }
            }
            return result
        } catch {
            guard let place = drawn.firstIndex(where: { nodes.isLost($0.candidate, to: error) }) else {
                state.withLock { $0.window.giveBack(drawn.map(\.candidate)) }
                throw error
            }
            let lost = drawn.remove(at: place)
            state.withLock { $0.window.settleLost(lost.candidate) }
            return nil
        }
    }

    /// Claims a free item, and returns the zxid that created the claim.
    private func claim(_ candidate: QueueCandidate) async throws(ZooKeeperError) -> Zxid {
        let id = AttemptID(drawnBy: client)
        let path = nodes.claim(candidate.name)
        let operations = nodes.claiming(
            of: candidate, QueueClaim.data(id, identity: settings.identity), acl: settings.acl)
        // True from the moment the claim is sent until it is certain that the claim was not created.
        var mayHave = false
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    var zxid = mayHave ? try await client.trace(of: id, at: path)?.czxid : nil
                    if zxid == nil {
                        mayHave = true
                        let results = try await perform(operations, on: [candidate])
                        guard case .dataSet(let stat)? = results.last else {
                            throw ZooKeeperError(.protocolViolation, path: path)
                        }
                        zxid = stat.mzxid
                    }
                    // Return the claim only while the session is certainly alive. Otherwise reconnect and look for the
                    // claim again.
                    if let zxid, client.isHolding { return zxid }
                    throw ZooKeeperError(.connectionLoss, path: path)
                } catch {
                    mayHave = error.isOutcomeUnknown || error.code.isWorthReconnecting
                    try await recover(from: error)
                }
            }
        } catch {
            if mayHave, !error.isSessionOver {
                client.cleaner.start { client throws(ZooKeeperError) in
                    try await client.sync(path)
                    if try await client.trace(of: id, at: path) != nil { try await client.deleteIfPresent(path) }
                }
            }
            throw error
        }
    }
}
