import CConclaveSecurity
import ConclaveIdentity

/// The buffers from which OpenSSL reads, and to which it writes, TLS records. A custom BIO exposes them, which saves
/// one copy in each direction.
final class RecordBuffers {
    /// The unread bytes from the peer. The pointer is valid only during a call of `TLSEngine`.
    var incoming = UnsafeRawBufferPointer(start: nil, count: 0)
    var outgoing: [UInt8] = []
    /// The certificate check of this connection. It is stored here so that OpenSSL's callback can reach it through the
    /// BIO.
    let check: PeerVerifier

    init(_ check: PeerVerifier) { self.check = check }

    /// Creates a BIO that must not outlive this object.
    func makeBIO() -> OpaquePointer? {
        guard let method = Self.method, let bio = library.BIO_new(method) else { return nil }
        library.BIO_set_data(bio, Unmanaged.passUnretained(self).toOpaque())
        library.BIO_set_init(bio, 1)
        return bio
    }

    /// The callback with which OpenSSL verifies a peer's certificates.
    static let verify: @convention(c) (OpaquePointer?, UnsafeMutableRawPointer?) -> Int32 = { check, _ in
        let connection = library.X509_STORE_CTX_get_ex_data(check, library.SSL_get_ex_data_X509_STORE_CTX_idx())
        guard let connection, let buffers = buffers(of: library.SSL_get_rbio(connection)) else { return 0 }
        return buffers.check.verify(check, library) ? 1 : 0
    }

    // SAFETY: The initialiser runs once, and nothing changes or frees the method afterwards.
    nonisolated(unsafe) private static let method: OpaquePointer? = {
        let sourceAndSink: Int32 = 0x0400
        guard let method = library.BIO_meth_new(library.BIO_get_new_index() | sourceAndSink, "conclave") else {
            return nil
        }
        _ = library.BIO_meth_set_read(method) { bio, memory, room in
            let readAgain: Int32 = 1 | 8
            guard let buffers = buffers(of: bio), let start = buffers.incoming.baseAddress, !buffers.incoming.isEmpty
            else {
                library.BIO_set_flags(bio, readAgain)
                return -1
            }
            library.BIO_clear_flags(bio, readAgain)
            let count = min(Int(room), buffers.incoming.count)
            memory?.copyMemory(from: start, byteCount: count)
            buffers.incoming = UnsafeRawBufferPointer(rebasing: buffers.incoming[count...])
            return Int32(count)
        }
        _ = library.BIO_meth_set_write(method) { bio, memory, count in
            let bytes = UnsafeBufferPointer(start: memory?.assumingMemoryBound(to: UInt8.self), count: Int(count))
            buffers(of: bio)?.outgoing.append(contentsOf: bytes)
            return count
        }
        _ = library.BIO_meth_set_ctrl(method) { _, command, _, _ in
            let flush: Int32 = 11
            return command == flush ? 1 : 0
        }
        return method
    }()
}

// SAFETY: This file's code runs only for an existing `TLSContext`, and creating one requires that OpenSSL has loaded.
private let library = try! OpenSSL.shared.get()

private func buffers(of bio: OpaquePointer?) -> RecordBuffers? {
    library.BIO_get_data(bio).map { Unmanaged<RecordBuffers>.fromOpaque($0).takeUnretainedValue() }
}
