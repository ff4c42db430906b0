import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// The payload of a REQUEST packet, in which a follower or observer forwards a client's request to the leader.
///
/// ```
/// long session | int cxid | int operation | the client's request as it came
/// ```
///
/// The body is empty for closeSession and `int timeout` for createSession.
package struct ForwardedRequest: Equatable, Sendable {
    package var session: SessionID
    package var cxid: Int32
    package var operation: OperationCode
    package var body: SharedBytes

    private static let headerBytes = 16

    package init(session: SessionID, cxid: Int32, operation: OperationCode, body: [UInt8]) {
        self.init(session: session, cxid: cxid, operation: operation, sharing: SharedBytes(body))
    }

    package init(session: SessionID, cxid: Int32, operation: OperationCode, sharing body: SharedBytes) {
        self.session = session
        self.cxid = cxid
        self.operation = operation
        self.body = body
    }

    package init(_ packet: QuorumPacket) throws(DecodingError) {
        guard var reader = packet.payload?.reader else { throw .null("request") }
        session = SessionID(rawValue: try reader.readInt64())
        cxid = try reader.readInt32()
        operation = OperationCode(rawValue: try reader.readInt32())
        body = SharedBytes(restOf: reader)
    }

    /// Appends a complete REQUEST packet that carries this request and the client's identities.
    package func encode(identities: [Identity]?, into writer: inout ByteWriter) {
        let (kind, zxid) = (QuorumPacket.Kind.request.rawValue, QuorumPacket.noZxid.rawValue)
        writer.writeWords((kind.word, zxid.upperWord, zxid.lowerWord, Int32(Self.headerBytes + body.count).word))
        writer.writeWords(
            (session.rawValue.upperWord, session.rawValue.lowerWord, cxid.word, operation.rawValue.word),
            then: body.buffer.span.extracting(body.range))
        QuorumPacket.encode(identities, into: &writer)
    }
}
