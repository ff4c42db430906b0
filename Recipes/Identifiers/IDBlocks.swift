import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Issues ids from a counter in a node's data, reserving a block of ids with each write.
final class IDBlocks: Sendable {
    private struct State {
        var block: CounterBlock?
        /// The reservation of the next block that is in progress, and the session that performs it.
        var refill: (outcome: OneShot<ZooKeeperError?>, client: ZooKeeperClient)?
        /// The `czxid` of the counter's node. A recreated node would count from zero again and repeat ids.
        var counterCreated: Zxid?
        var last: Int64 = -1
    }

    private let path: String
    private let size: Int
    private let acl: [ACL]
    private let state = Mutex(State())

    init(at path: String, size: Int, acl: [ACL]) {
        self.path = path
        self.size = size
        self.acl = acl
    }

    func draw(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int64 {
        guard size > 0 else {
            throw ZooKeeperError(.badArguments, path: path, message: "the block size must be at least 1")
        }
        while true {
            let (number, isGrowing) = state.withLock { state -> (Int64?, Bool) in
                guard let number = state.block?.draw() else { return (nil, true) }
                defer { state.last = max(state.last, number) }
                return (number, number > state.last)
            }
            guard isGrowing else { throw restarted }
            if let number { return number }
            try await takeBlock(client)
        }
    }

    /// Reserves the next block. Concurrent callers share one reservation, which continues if one of them is cancelled.
    private func takeBlock(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let refill = state.withLock { state -> (outcome: OneShot<ZooKeeperError?>, client: ZooKeeperClient)? in
            if let refill = state.refill { return refill }
            // Another caller's reservation may have completed since this caller found the block empty.
            if state.block?.isEmpty == false { return nil }
            let refill = OneShot<ZooKeeperError?>()
            Task.detached(executorPreference: client.runtime.executor) { refill.fire(await self.refill(client)) }
            state.refill = (refill, client)
            return state.refill
        }
        let failure: ZooKeeperError?
        do {
            failure = try await refill?.outcome.wait()
        } catch {
            throw ZooKeeperError(.cancelled, path: path)
        }
        // If the reservation failed because an earlier session ended, ignore the error and let the caller retry on its
        // own session.
        if let failure, !failure.isSessionOver || refill?.client === client { throw failure }
    }

    private func refill(_ client: ZooKeeperClient) async -> ZooKeeperError? {
        defer { state.withLock { $0.refill = nil } }
        do {
            let (block, created) = try await advance(known: state.withLock { $0.counterCreated }, client)
            state.withLock { ($0.block, $0.counterCreated) = (block, created) }
            return nil
        } catch {
            return error
        }
    }

    /// Advances the counter by one block with compare-and-set, retrying after each conflict.
    private func advance(
        known: Zxid?, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> (block: CounterBlock, counterCreated: Zxid) {
        let lasting = LastingNode(client, at: path, acl: acl)
        var (backoff, vanished) = (ConflictBackoff(on: client.runtime), 0)
        while true {
            do throws(ZooKeeperError) {
                let found = try await client.dataIfPresent(at: path)
                backoff.willWrite(with: client)
                guard let node = found else {
                    guard known == nil else { throw restarted }
                    let first = try block(from: 0)
                    return (first, try await lasting.create(CounterBlock.encode(first.counterAfter)).czxid)
                }
                if let known, known != node.stat.czxid { throw restarted }
                let taken = try block(from: counter(in: node))
                try await lasting.keep(node.stat)
                let bytes = CounterBlock.encode(taken.counterAfter)
                try await client.setData(at: path, to: bytes, version: node.stat.version)
                return (taken, node.stat.czxid)
            } catch {
                // Retry if another client has created the node or reserved this block, or if the server has removed an
                // empty container.
                if error.code == .noNode { vanished += 1 }
                guard [.nodeExists, .badVersion, .noNode].contains(error.code), vanished <= RecipeLimits.attempts.value
                else { throw error }
                if error.code != .noNode { await backoff.conflicted() }
            }
        }
    }

    private func block(from counter: Int64) throws(ZooKeeperError) -> CounterBlock {
        guard let block = CounterBlock(from: counter, size: size) else {
            throw ZooKeeperError(.sequenceExhausted, path: path)
        }
        return block
    }

    private func counter(in node: NodeData) throws(ZooKeeperError) -> Int64 {
        // An empty node may have issued ids from sequential children, before such a node was marked. Continue from the
        // number of children ever created, so that no id repeats.
        if node.bytes.isEmpty {
            return (Int64(UInt32(bitPattern: node.stat.cversion)) + Int64(node.stat.numChildren)) / 2
        }
        // Eight printable characters are a stored text value, not a counter.
        let isText = node.bytes.allSatisfy((UInt8(ascii: " ")...UInt8(ascii: "~")).contains)
        guard !isText, let counter = CounterBlock.decode(node.bytes), counter >= 0 else {
            throw IDNodes.noCounter(node.bytes, at: path, for: "ids in blocks")
        }
        return counter
    }

    private var restarted: ZooKeeperError { IDNodes.restarted(at: path) }
}
