import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage

/// Hashes everything that a value stores. It uses reflection, so a new field of a machine is included automatically.
struct Fingerprint {
    private enum Method { case skipped, bytes, hashed, queue, proposal, reflected }

    /// How each type is hashed. Some types are skipped: options never change in an exploration, no decision depends on
    /// metrics, and the turn budget and the send window are unlimited there. What a server reports about itself follows
    /// from its other state.
    private var methods: [ObjectIdentifier: Method] = [
        ObjectIdentifier(ClusterOptions.self): .skipped, ObjectIdentifier(EnsembleOptions.self): .skipped,
        ObjectIdentifier(ServerOptions.self): .skipped, ObjectIdentifier(StorageOptions.self): .skipped,
        ObjectIdentifier(StorageRules.self): .skipped, ObjectIdentifier(EnsembleConfiguration.self): .skipped,
        ObjectIdentifier(ServerMetrics.self): .skipped, ObjectIdentifier(ServerStatistics.self): .skipped,
        ObjectIdentifier(TurnBudget.self): .skipped, ObjectIdentifier(SendWindow.self): .skipped,
        ObjectIdentifier(HistorySummary.LastWrite?.self): .skipped,
        ObjectIdentifier(PeerHeartbeat.Delays?.self): .skipped,
        ObjectIdentifier([UInt8].self): .bytes, ObjectIdentifier(Proposal.self): .proposal,
    ]

    /// A cache of hashes, keyed by the raw bits of the value, because reflection is slow and most parts of a machine do
    /// not change in a step. The cache retains each value, so the memory that its bits point to is neither changed nor
    /// reused.
    private var recent: [Int: (value: Any, hash: Int)] = [:]
    private static let recentLimit = 100_000

    /// Returns a 64-bit hash, which is comparable only within one process.
    mutating func of(_ value: Any) -> Int {
        let method = method(for: type(of: value))
        if method == .skipped { return 0 }
        let bits = Self.hashOfBits(value)
        if let known = recent[bits]?.hash { return known }
        var hasher = Hasher()
        add(value, by: method, to: &hasher)
        let hash = hasher.finalize()
        if recent.count == Self.recentLimit { recent.removeAll(keepingCapacity: true) }
        recent[bits] = (value, hash)
        return hash
    }

    private static func hashOfBits<Value>(_ value: Value) -> Int {
        var hasher = Hasher()
        hasher.combine(ObjectIdentifier(Value.self))
        // Safe: the pointer does not leave the closure. Padding can only make equal values look different.
        unsafe withUnsafeBytes(of: value) { unsafe hasher.combine(bytes: $0) }
        return hasher.finalize()
    }

    private mutating func method(for type: any Any.Type) -> Method {
        if let known = methods[ObjectIdentifier(type)] { return known }
        let method: Method = type is any Hashable.Type ? .hashed : type is any Queue.Type ? .queue : .reflected
        methods[ObjectIdentifier(type)] = method
        return method
    }

    // The casts cannot fail: the method was chosen by the type.
    private mutating func add(_ value: Any, by method: Method, to hasher: inout Hasher) {
        switch method {
        case .skipped: break
        case .bytes: hasher.combine(block: value as! [UInt8])
        case .hashed: (value as! any Hashable).hash(into: &hasher)
        case .queue: addParts(of: (value as! any Queue).elements, to: &hasher)
        case .proposal: hasher.combine(block: (value as! Proposal).body)
        case .reflected: addParts(of: value, to: &hasher)
        }
    }

    private mutating func addParts(of value: Any, to hasher: inout Hasher) {
        let mirror = Mirror(reflecting: value)
        hasher.combine(mirror.children.count)
        switch mirror.displayStyle {
        case .dictionary: return hasher.combine(mirror.children.reduce(0) { $0 &+ of($1.value) })
        case .enum: hasher.combine(mirror.children.first?.label ?? "\(value)")
        case nil: preconditionFailure("a \(type(of: value)) does not show what it holds")
        default: break
        }
        for child in mirror.children { hasher.combine(of(child.value)) }
    }
}

/// Lets a ring buffer be hashed by its elements alone, whatever their position in the ring.
private protocol Queue {
    var elements: Any { get }
}

extension RingBuffer: Queue {
    fileprivate var elements: Any { Array(self) }
}

extension Hasher {
    /// Hashes the bytes as one block, which is many times faster than hashing them one by one.
    mutating func combine(block: [UInt8]) {
        combine(block.count)
        // Safe: the pointer does not leave the closure.
        unsafe block.withUnsafeBytes { unsafe combine(bytes: $0) }
    }
}
