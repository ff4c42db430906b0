import ConclaveCore
import ConclaveSession
import ConclaveSimulator
import ConclaveWire

/// Pads a client's requests to about the size limits: slightly below them, at them and above them. Only runs that test
/// limits use it.
struct RequestPadding: Sendable {
    /// The length above which some server of the run may refuse a request.
    let limit: Int
    /// The credentials that the client presents on each connection, and that the server copies into the ACLs of nodes.
    let credentials: [SessionCredential]

    init(_ world: inout World) {
        limit = ClusterOptions(world.options, triesLimits: true).shortestLimit
        credentials = (0..<world.random.index(below: 20)).map {
            SessionCredential(scheme: "digest", secret: Array("user-\($0):secret".utf8))
        }
    }

    /// Returns the data of a node with this value: the value, followed by padding whose length is derived from the
    /// value.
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
        // This is longer than a server accepts in one piece.
        default: random.between(500_000...700_000)
        }
    }

    /// Returns an ACL that is open to all. For half of the values it also lists every identity that the client has
    /// authenticated as.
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
