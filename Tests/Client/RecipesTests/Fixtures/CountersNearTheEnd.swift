import ConclaveClient
import ConclaveCore
import VirtualTime

/// A server on which some nodes have already issued sequence numbers. It starts from a snapshot in Apache's format.
enum CountersNearTheEnd {
    /// - Parameters:
    ///   - nodes: paths, parents first, each with the number that its next child gets.
    ///   - version: the data version of these nodes.
    static func run(
        _ nodes: KeyValuePairs<String, Int32>, version: Int32 = 0, options: ZooKeeperClient.Options = .init(),
        _ body: (_ connect: () async throws -> ZooKeeperClient) async throws -> Void
    ) async throws {
        try await TestServer.run(snapshot: snapshot(of: nodes, version: version)) { server in
            var clients: [ZooKeeperClient] = []
            try await body {
                let client = try await ZooKeeperClient.connect(to: server.connectString, options: options)
                clients.append(client)
                return client
            }
            for client in clients { await client.close() }
        }
    }

    private static func snapshot(of nodes: KeyValuePairs<String, Int32>, version: Int32) -> [UInt8] {
        var bytes = Array("ZKSN".utf8)
        func put<Number: FixedWidthInteger>(_ numbers: Number...) {
            for number in numbers { withUnsafeBytes(of: number.bigEndian) { bytes += $0 } }
        }
        func put(text: String) {
            put(Int32(text.utf8.count))
            bytes += text.utf8
        }
        // Version and database; no sessions, no access control lists.
        put(Int32(2))
        put(Int64(-1))
        put(Int32(0), 0)
        for (path, counter) in [("", 0), ("/zookeeper", 0)] + nodes.map({ ($0.key, $0.value) }) {
            put(text: path)
            put(text: "")
            // Open to all, then the stat.
            put(Int64(-1), 0, 0, 0, 0)
            put(nodes.contains { $0.key == path } ? version : 0, counter, 0)
            put(Int64(0), 0)
        }
        put(text: "/")
        let (low, high) = bytes.reduce((Int64(1), Int64(0))) { sums, byte in
            let low = (sums.0 + Int64(byte)) % 65_521
            return (low, (sums.1 + low) % 65_521)
        }
        put(high << 16 | low)
        put(text: "/")
        return bytes
    }
}
