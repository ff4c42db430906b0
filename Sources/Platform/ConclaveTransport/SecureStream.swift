import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import Synchronization

/// TLS on a socket to which one thread at a time sends while another one reads.
package final class SecureStream: Sendable {
    // SAFETY: The stream takes the engine over, and reaches it only through the mutex.
    private struct Shared: @unchecked Sendable {
        let engine: TLSEngine
        /// TLS records that the engine produced while reading. They are sent before the next encrypted data.
        var replies: [UInt8] = []
    }

    private struct Sending {
        var records: [UInt8] = []
        var sentBytes = 0
        /// The number of plaintext bytes that `records` contains in encrypted form.
        var sealedBytes = 0
    }

    /// The most bytes that are encrypted at a time, which limits how long the reading thread waits for the lock.
    private static let sliceBytes = 128 << 10

    private let shared: Mutex<Shared>
    private let sending = Mutex(Sending())

    /// Takes over an engine whose handshake is over.
    package init(_ engine: TLSEngine) { shared = Mutex(Shared(engine: engine)) }

    /// Encrypts and sends like `Socket.send`. After `wouldBlock`, the next call must pass the same bytes, because some
    /// of them are already encrypted.
    package func send(_ bytes: [UInt8], from offset: Int, on socket: Socket) -> TransferResult {
        sending.withLock { state in
            if state.records.isEmpty {
                let slice = bytes[offset...].prefix(Self.sliceBytes)
                // The detailed TLS error is dropped here, because the reading thread reports why the connection failed.
                guard (try? seal(slice, &state.records)) != nil else { return .failed(.brokenPipe) }
                (state.sentBytes, state.sealedBytes) = (0, slice.count)
            }
            while state.sentBytes < state.records.count {
                let result = socket.send(state.records, from: state.sentBytes)
                guard case .bytes(let count) = result else { return result }
                state.sentBytes += count
            }
            state.records.removeAll(keepingCapacity: true)
            return .bytes(state.sealedBytes)
        }
    }

    /// Decrypts received records. Returns the plaintext, and whether the peer has sent `close_notify`.
    package func open(_ records: Span<UInt8>) throws(SecurityError) -> (bytes: [UInt8], hasEnded: Bool) {
        try shared.withLock { state throws(SecurityError) in
            let bytes = try state.engine.open(records, records: &state.replies)
            guard state.replies.count <= Self.sliceBytes else {
                throw SecurityError("the peer sent too many TLS messages that need a reply")
            }
            return (bytes, state.engine.hasEnded)
        }
    }

    /// Sends `close_notify` if that is possible without blocking.
    package func end(on socket: Socket) {
        let last = shared.withLock { state in
            state.engine.end(records: &state.replies)
            return state.replies
        }
        if !last.isEmpty, sending.withLock({ $0.records.isEmpty }) { _ = socket.send(last, from: 0) }
    }

    private func seal(_ plaintext: ArraySlice<UInt8>, _ records: inout [UInt8]) throws(SecurityError) {
        try shared.withLock { state throws(SecurityError) in
            if !state.replies.isEmpty { swap(&records, &state.replies) }
            try state.engine.seal(plaintext, records: &records)
        }
    }
}
