import CConclaveSecurity
import ConclaveCore
import ConclaveIdentity
import ConclaveSystem

/// One side of one TLS connection, working on buffers instead of a socket. Only one thread may use it at a time.
///
/// Every call appends the bytes to send to `records`. A call that throws may still append an alert, which tells the
/// peer the reason.
package final class TLSEngine {
    package enum Role: Equatable, Sendable {
        case accepting
        case dialling(host: String, port: Int)
    }

    /// The first byte of a handshake. No message of ZooKeeper's protocols begins with it.
    package static let firstByte: UInt8 = 0x16

    package let role: Role
    /// The verified certificate of the peer, after the handshake; `nil` for a client that has shown none.
    package var peer: Certificate? { peerPath?.certificates[0] }
    /// The peer's verified certificate together with its chain of issuers.
    package private(set) var peerPath: CertificatePath?
    /// Whether the peer has sent `close_notify`, which ends its stream.
    package private(set) var hasEnded = false
    let context: TLSContext
    let library: OpenSSL
    let connection: OpaquePointer
    let buffers: RecordBuffers
    private var isOpen = false
    /// Bytes that arrived after the last handshake message and have not been decrypted yet.
    private var unread: [UInt8] = []

    private static let recordBytes = 16 << 10
    private static let (wantsToRead, peerHasEnded): (Int32, Int32) = (2, 6)

    package convenience init(_ context: TLSContext, _ role: Role) throws(SecurityError) {
        try self.init(context, role, trust: context.trust)
    }

    /// - Parameter trust: `nil` skips verification, and is used only when a context tests a handshake with itself.
    init(_ context: TLSContext, _ role: Role, trust: TrustStore?) throws(SecurityError) {
        buffers = RecordBuffers(PeerVerifier(trust, as: role == .accepting ? .client : .server))
        let library = context.library
        library.ERR_clear_error()
        guard let connection = context.object.use({ library.SSL_new($0) }) else {
            throw SecurityError("cannot begin TLS: \(library.takeReasons())")
        }
        (self.context, self.library, self.role, self.connection) = (context, library, role, connection)
        guard let bio = buffers.makeBIO() else { throw SecurityError("cannot begin TLS: \(library.takeReasons())") }
        library.SSL_set_bio(connection, bio, bio)
        let (verify, require): (Int32, Int32) = (1, 2)
        switch role {
        case .accepting:
            let demand = context.settings.clientAuthentication ?? .need
            let mode = demand == .need ? verify | require : demand == .want ? verify : 0
            library.SSL_set_verify(connection, mode, nil)
            library.SSL_set_accept_state(connection)
        case .dialling(let host, _):
            library.SSL_set_verify(connection, verify, nil)
            library.SSL_set_connect_state(connection)
            try expect(host)
            _ = context.takeSession(with: peerName)?.use { library.SSL_set_session(connection, $0) }
        }
    }

    deinit { library.SSL_free(connection) }

    /// Continues the handshake with received bytes. A client passes no bytes in its first call.
    ///
    /// - Returns: whether the handshake is complete. Application data that arrived with it is returned by the next call
    ///   of ``open(_:records:)``.
    package func continueHandshake(_ bytes: Span<UInt8>, records: inout [UInt8]) throws(SecurityError) -> Bool {
        let result = run(bytes, &records) {
            let result = library.SSL_do_handshake(connection)
            if result == 1 { unread = Array(buffers.incoming) }
            return result
        }
        guard result == 1 else {
            guard library.SSL_get_error(connection, result) == Self.wantsToRead else { throw failure() }
            return false
        }
        if isResumed, let shown = OpenSSLObject(library.SSL_get1_peer_certificate(connection), library.X509_free) {
            buffers.check.verify(resumed: try Certificate(der: shown.use { library.encode($0, library.i2d_X509) }))
        }
        do { peerPath = try buffers.check.verdict?.result.get() } catch { throw failure() }
        isOpen = true
        return true
    }

    /// Decrypts received bytes. OpenSSL buffers an incomplete record until the rest arrives.
    package func open(_ bytes: Span<UInt8>, records: inout [UInt8]) throws(SecurityError) -> [UInt8] {
        guard isOpen else { throw Self.notOpen }
        guard unread.isEmpty else {
            let all = bytes.withUnsafeBufferPointer { unread + $0 }
            unread = []
            return try open(all.span, records: &records)
        }
        var result: Int32 = 0
        // This size exceeds the plaintext of these bytes plus one buffered record, so the loop never runs out of room.
        let room = bytes.count + Self.recordBytes + 1
        let plaintext = run(bytes, &records) {
            [UInt8](unsafeUninitializedCapacity: room) { buffer, count in
                repeat {
                    result = library.SSL_read(
                        connection, buffer.baseAddress?.advanced(by: count), Int32(clamping: room - count))
                    count += max(0, Int(result))
                } while result > 0
            }
        }
        switch library.SSL_get_error(connection, result) {
        case Self.wantsToRead: break
        case Self.peerHasEnded: hasEnded = true
        default:
            isOpen = false
            throw failure()
        }
        return plaintext
    }

    /// Encrypts all of `plaintext`.
    package func seal(_ plaintext: ArraySlice<UInt8>, records: inout [UInt8]) throws(SecurityError) {
        guard isOpen else { throw Self.notOpen }
        var rest = plaintext
        while !rest.isEmpty {
            let taken = run(Span(), &records) {
                rest.withUnsafeBytes { library.SSL_write(connection, $0.baseAddress, Int32(min($0.count, 1 << 30))) }
            }
            guard taken > 0 else {
                isOpen = false
                throw failure()
            }
            rest = rest.dropFirst(Int(taken))
            renewKeys(after: Int(taken) / Self.recordBytes + 1)
        }
    }

    /// Appends `close_notify`. A client also saves the TLS session, to resume it on its next connection.
    package func end(records: inout [UInt8]) {
        guard isOpen else { return }
        isOpen = false
        _ = run(Span(), &records) { library.SSL_shutdown(connection) }
        guard role != .accepting,
            let session = OpenSSLObject(library.SSL_get1_session(connection), library.SSL_SESSION_free)
        else { return }
        context.keep(session, with: peerName)
    }

    /// The negotiated version and cipher suite, such as `TLSv1.3 TLS_AES_128_GCM_SHA256`.
    package var agreement: String {
        String(library: library.SSL_get_version(connection)) + " "
            + String(library: library.SSL_CIPHER_get_name(library.SSL_get_current_cipher(connection)))
    }

    package var isResumed: Bool { library.SSL_session_reused(connection) == 1 }

    /// Whether the peer's certificate is valid for a host name or IP address. No DNS lookup is made.
    package func isPeer(at host: String) -> Bool {
        OpenSSLObject(library.SSL_get1_peer_certificate(connection), library.X509_free).map {
            library.isCertificate($0, for: host)
        } ?? false
    }

    /// How many records are encrypted before the key is updated. AES-GCM is safe for 2^24.5 records (RFC 8446, 5.5),
    /// and OpenSSL does not enforce that limit.
    package var recordsPerKey = 1 << 23
    private var sealedRecords = 0

    private func renewKeys(after records: Int) {
        sealedRecords += records
        guard sealedRecords >= recordsPerKey else { return }
        sealedRecords = 0
        // The result is ignored, because the call fails with TLS 1.2, which has no key update.
        _ = library.SSL_key_update(connection, 0)
    }

    private static let notOpen = SecurityError("the TLS connection is not open")

    private func expect(_ host: String) throws(SecurityError) {
        let (parameters, attempt) = (library.SSL_get0_param(connection), "cannot ask for the host \"\(host)\"")
        switch CertificateDraft.Host(host) {
        case .address(let bytes):
            guard context.settings.verifiesHost else { return }
            try library.check(library.X509_VERIFY_PARAM_set1_ip(parameters, bytes, bytes.count), attempt)
        case .name(let name):
            // Setting the server name (SNI) also rejects an empty name, which would disable the host check below.
            let serverName: Int32 = 55
            try library.check(library.SSL_ctrl(connection, serverName, 0, name), attempt)
            guard context.settings.verifiesHost else { return }
            library.X509_VERIFY_PARAM_set_hostflags(parameters, OpenSSL.noPartialWildcards)
            try library.check(library.X509_VERIFY_PARAM_set1_host(parameters, name, name.utf8.count), attempt)
        }
    }

    /// Runs an OpenSSL call that reads from `bytes` and appends its output to `records`.
    private func run<Value>(_ bytes: Span<UInt8>, _ records: inout [UInt8], _ call: () -> Value) -> Value {
        library.ERR_clear_error()
        swap(&buffers.outgoing, &records)
        defer { swap(&buffers.outgoing, &records) }
        return bytes.withUnsafeBytes { memory in
            buffers.incoming = memory
            defer { buffers.incoming = UnsafeRawBufferPointer(start: nil, count: 0) }
            return call()
        }
    }
}

extension CertificateDraft.Host {
    /// Parses the text as an IP address if possible, and otherwise as a host name without its trailing dot.
    package init(_ text: String) {
        self =
            SocketAddress(host: text, port: 0).map { .address($0.bytes) }
            ?? .name(text.hasSuffix(".") ? String(text.dropLast()) : text)
    }
}
