public import ConclaveCore
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// Reads any number of nodes, in one request if possible. The reads are not an atomic snapshot, and a failed read
    /// does not affect the others.
    ///
    /// If the request or its reply is too large, or has more reads than the server allows, the batch is split in half
    /// repeatedly. A single read that is still too large has a `badArguments` failure as its result.
    ///
    /// - Returns: one result for each read, in the same order.
    public func read(_ reads: [ReadOperation], consistency: ReadConsistency = .sequential) async throws(ZooKeeperError)
        -> [ReadResult]
    {
        var requests: [ClientRequest] = []
        requests.reserveCapacity(reads.count)
        for read in reads {
            let full = try driver.fullPath(read.path, for: "read")
            switch read {
            case .data: requests.append(.getData(path: full, watch: false))
            case .children: requests.append(.getChildren(path: full, watch: false))
            }
        }
        var results: [ReadResult] = []
        results.reserveCapacity(reads.count)
        // A stack of the index ranges that remain to be read.
        var parts = [requests.indices]
        while let part = parts.popLast() {
            if let found = try await read(Array(requests[part]), for: reads[part], consistency) {
                results += found
            } else {
                let middle = part.lowerBound + part.count / 2
                parts.append(middle..<part.upperBound)
                parts.append(part.lowerBound..<middle)
            }
        }
        return results
    }

    /// Performs the reads in one request. Returns `nil` if the request or its reply was too large.
    private func read(
        _ requests: [ClientRequest], for reads: ArraySlice<ReadOperation>, _ consistency: ReadConsistency
    ) async throws(ZooKeeperError) -> [ReadResult]? {
        if let read = reads.first, reads.count == 1 {
            return [try await self.read(requests[0], for: read, consistency)]
        }
        let attempted = "read of \(reads.count) nodes"
        let path = reads.first?.path
        let outcome = await driver.outcome(of: .multiRead(requests), attempted, path, consistency)
        switch outcome {
        case .failed(let failure) where failure.isTooLong: return nil
        // Conclave's servers return the first error when the reply would need more memory than they allow. Apache's
        // return the second since 3.8.8 and 3.9.7, by default above 1,000 reads or 64 MiB of results. If the error has
        // another cause, the splitting ends at an ordinary read, which reports it.
        case .refused(.marshallingError) where !reads.isEmpty, .refused(.badArguments) where !reads.isEmpty: return nil
        case .failed, .refused, .reply: break
        }
        let reply = try driver.body(outcome, attempted, path)
        guard case .multi(let results) = reply, results.count == reads.count else {
            throw driver.unexpected(reply, attempted, nil)
        }
        return zip(reads, results).map(Self.result)
    }

    /// Reads one node with an ordinary request, which has higher size limits than a multiRead.
    private func read(_ request: ClientRequest, for read: ReadOperation, _ consistency: ReadConsistency)
        async throws(ZooKeeperError) -> ReadResult
    {
        let outcome = await driver.outcome(of: request, "read", read.path, consistency)
        switch outcome {
        case .reply(.data(let data, let stat)): return .data(NodeData(data: data, stat: stat))
        case .reply(.names(let names)): return .children(names.sorted())
        case .failed(let failure) where failure.isTooLong: break
        case .refused(.noNode), .refused(.noAuth), .refused(.marshallingError): break
        case .reply, .refused, .failed: _ = try driver.body(outcome, "read", read.path)
        }
        return .failed(driver.error(outcome, "read", read.path))
    }

    private static func result(of read: ReadOperation, _ result: MultiResult) -> ReadResult {
        switch result {
        case .data(let data, let stat): .data(NodeData(data: data, stat: stat))
        case .children(let names): .children(names.sorted())
        case .failed(let code): .failed(ZooKeeperError(code, path: read.path, message: "read: \(code.explanation)"))
        case .created, .deleted, .dataSet, .checked:
            .failed(ZooKeeperError(.protocolViolation, path: read.path, message: "read: unexpected reply type"))
        }
    }
}
