import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// The payload of COMMITANDACTIVATE and INFORMANDACTIVATE, which commit a reconfiguration. It names the leader of the
/// new configuration and, for observers, includes the proposal itself.
///
/// ```
/// long designated leader | proposal, only in INFORMANDACTIVATE
/// ```
package struct Activation: Equatable, Sendable {
    package var leader: ServerID
    /// The body of the proposal; `nil` in COMMITANDACTIVATE.
    package var body: [UInt8]?

    package init(leader: ServerID, body: [UInt8]?) {
        self.leader = leader
        self.body = body
    }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        let data = data ?? []
        var reader = ByteReader(data)
        leader = ServerID(rawValue: try reader.readInt64())
        body = reader.isAtEnd ? nil : Array(data[reader.offset...])
    }

    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 8 + (body?.count ?? 0))
        writer.writeInt64(leader.rawValue)
        if let body { writer.writeRaw(body) }
        return writer.bytes
    }
}
