import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Ids from a counter in a node's data, which is advanced by a block at a time.
final class IDBlocks: Sendable {
    private struct State {
        var block: CounterBlock?
        /// The outcome of taking the next block, while one is being taken.
        var refill: (outcome: OneShot<ZooKeeperError?>, client: ZooKeeperClient)?
        /// The `czxid` of the counter: if the node was made anew it counts from zero again and must not be trusted.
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

    /// Takes the next block, once for all who wait: they share the requests, which go on when one of them is cancelled.
    private func takeBlock(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let refill = state.withLock { state -> (outcome: OneShot<ZooKeeperError?>, client: ZooKeeperClient)? in
            if let refill = state.refill { return refill }
            // Another caller's request came to its end between this caller's look and here.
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
        // Of an earlier session it says nothing about this one.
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

    /// Moves the counter on by compare-and-set, again and again until nobody else did in between.
    private func advance(
        known: Zxid?, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> (block: CounterBlock, counterCreated: Zxid) {
        let lasting = LastingNode(client, at: path, acl: acl)
        var vanished = 0
        while true {
            do throws(ZooKeeperError) {
                guard let node = try await client.dataIfPresent(at: path) else {
                    guard known == nil else { throw restarted }
                    _ = try await lasting.create(CounterBlock.encode(0))
                    continue
                }
                if let known, known != node.stat.czxid { throw restarted }
                guard let taken = CounterBlock(from: try counter(in: node), size: size) else {
                    throw ZooKeeperError(.sequenceExhausted, path: path)
                }
                try await lasting.keep(node.stat)
                let bytes = CounterBlock.encode(taken.counterAfter)
                try await client.setData(at: path, to: bytes, version: node.stat.version)
                return (taken, node.stat.czxid)
            } catch {
                // Somebody else has made the node or taken this block, or a container has gone.
                if error.code == .noNode { vanished += 1 }
                guard [.nodeExists, .badVersion, .noNode].contains(error.code), vanished <= RecipeLimits.attempts.value
                else { throw error }
            }
        }
    }

    private func counter(in node: NodeData) throws(ZooKeeperError) -> Int64 {
        // Earlier releases leave the node empty when they draw ids from its children: go on above all that it has ever had.
        if node.bytes.isEmpty {
            return (Int64(UInt32(bitPattern: node.stat.cversion)) + Int64(node.stat.numChildren)) / 2
        }
        // Eight letters are somebody's value.
        let isText = node.bytes.allSatisfy((UInt8(ascii: " ")...UInt8(ascii: "~")).contains)
        guard !isText, let counter = CounterBlock.decode(node.bytes), counter >= 0 else {
            throw IDNodes.noCounter(node.bytes, at: path, for: "ids in blocks")
        }
        return counter
    }

    private var restarted: ZooKeeperError {
        ZooKeeperError(
            .dataInconsistency, path: path, message: "the counter was re-created; its ids would repeat"
        )
    }
}
