import ConclaveCore
import ConclaveSession
import ConclaveSimulator
import ConclaveWire

/// How a client makes its requests as long as limits are, a little shorter, and longer. Only in runs that try limits.
struct Stretch: Sendable {
    /// The shortest request that some server of the run may refuse.
    let limit: Int
    /// Proven on each connection, and copied into the lists of nodes.
    let credentials: [SessionCredential]

    init(_ world: inout World) {
        limit = ClusterOptions(world.options, triesLimits: true).shortestLimit
        credentials = (0..<world.random.index(below: 20)).map {
            SessionCredential(scheme: "digest", secret: Array("user-\($0):secret".utf8))
        }
    }

    /// What a node holds that has a value: the value, and as much behind it as the value says.
    func data(_ value: Int64) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeInt64(value)
        var random = SeededRandom(seed: UInt64(bitPattern: value))
        return writer.bytes + [UInt8](repeating: 0x2E, count: Int(length(&random)))
    }

    private func length(_ random: inout SeededRandom) -> Int64 {
        switch random.below(200) {
        case 0..<120: 0
        case 120..<198: max(0, Int64(limit) * random.between(1...6) / 2 + random.between(-90...20))
        // Longer than what a server takes in one piece.
        default: random.between(500_000...700_000)
        }
    }

    /// Open to all; half of the nodes name everybody whom their client has proven to be.
    func acl(_ value: Int64) -> [ACL] {
        guard !credentials.isEmpty, value.isMultiple(of: 2) else { return .open }
        return .open + [ACL(.read, for: Identity(scheme: "auth", id: ""))]
    }

    /// Whether a request may be refused for its length.
    func mayRefuse(_ request: ClientRequest) -> Bool {
        var writer = ByteWriter()
        writer.writeRequestFrame(xid: 0, request)
        return writer.count - 4 > limit || copies(request)
    }

    private func copies(_ request: ClientRequest) -> Bool {
        switch request {
        case .create(let create): create.acl.count > 1
        case .multi(let parts): parts.contains(where: copies)
        default: false
        }
    }
}
