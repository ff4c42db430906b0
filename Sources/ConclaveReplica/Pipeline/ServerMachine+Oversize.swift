import ConclaveCore
import ConclaveWire

/// Requests that are too long, by themselves or as the transactions that they would become: each is refused alone, with both
/// numbers, and named in the log.
extension ServerMachine {
    /// The longest request of an operation.
    func limit(of operation: OperationCode) -> Int {
        switch operation {
        case .setWatches, .setWatches2: options.sizes.frameBytes
        default: options.sizes.requestBytes
        }
    }

    /// Refuses a request in its turn, behind what the connection has sent before.
    mutating func refuse(_ slot: Int, _ header: RequestHeader, bytes: Int) {
        let refusal = SizeRefusal(bytes: bytes, limit: limit(of: header.operation))
        noteOversize(refusal, "\(header.operation.shortName) request", of: slots[slot].peer)
        switch header.operation {
        case .auth, .sasl: return refuseAuthentication(slot, header, "its credential is too long")
        // Java's client does not look at the answer, and would go without its watches.
        case .setWatches, .setWatches2: return close(slot, .badRequest("a list of watches of \(bytes) bytes"))
        default: break
        }
        guard !slots[slot].waiting.isEmpty else { return reply(slot, refusal, xid: header.xid, received: now) }
        slots[slot].waiting.append(.refusal(refusal, xid: header.xid, received: now))
        slots[slot].outstanding += 1
    }

    mutating func reply(_ slot: Int, _ refusal: SizeRefusal, xid: Int32, received: Instant) {
        replyFailure(slot, xid: xid, .badArguments, received: received) { refusal.encode(into: &$0) }
    }

    /// Names the client whose write would have become a transaction that is too long, if the last one would have.
    mutating func noteOversize(of peer: String) {
        guard let refusal = preparer.takeOversize() else { return }
        noteOversize(refusal, "transaction", of: peer)
    }

    /// Once a second at the most: a client may try again and again.
    private mutating func noteOversize(_ refusal: SizeRefusal, _ what: String, of peer: String) {
        guard now >= nextOversizeNote else { return }
        nextOversizeNote = now.advanced(byMilliseconds: 1_000)
        note(
            .warning,
            "refused \(peer): a \(what) of \(refusal.bytes) bytes, \(refusal.limit) are allowed (jute.maxbuffer)",
            .requestRefused)
    }
}

extension Identity {
    /// What it takes in a packet to the leader: two texts with their lengths.
    var wireBytes: Int { 8 + scheme.utf8.count + id.utf8.count }
}
