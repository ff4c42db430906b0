import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import ConclaveSystem

/// One end of a connection in memory. Bytes arrive in order, after a delay that the seed chooses.
// Safe to share: only the scheduler's thread uses the link.
final class VirtualLink: TestLink, ClientConnection, @unchecked Sendable {
    static let latencyNanoseconds: ClosedRange<Int64> = 50_000...250_000
    /// How many unread bytes make a client's next send block, like a socket's buffer.
    private static let capacityBytes = 256 << 10

    private(set) var isCut = false
    private let network: VirtualNetwork
    /// The other end, until either end is cut.
    private var peer: VirtualLink?
    private var unread: [UInt8] = []
    private var receiver: Receiver?
    private var onWritable: (() -> Void)?
    private var isPaused = false
    private var isDeliveryDue = false

    private init(in network: VirtualNetwork) { self.network = network }

    static func pair(in network: VirtualNetwork) -> (VirtualLink, VirtualLink) {
        let (one, other) = (VirtualLink(in: network), VirtualLink(in: network))
        (one.peer, other.peer) = (other, one)
        return (one, other)
    }

    // MARK: Sending

    func send(_ bytes: [UInt8]) {
        guard let peer else { return }
        network.digest.mix(UInt64(network.scheduler.now.nanoseconds))
        network.digest.mix(bytes)
        peer.unread += bytes
        peer.scheduleDelivery()
    }

    func send(_ bytes: [UInt8], from offset: Int) -> TransferResult {
        // A task that has left the virtual thread must not touch the link. The client then asks its event loop to send,
        // and the scheduler reports the escape.
        guard network.scheduler.isOnItsThread, roomBytes > 0 else { return .wouldBlock }
        let count = min(roomBytes, bytes.count - offset)
        send(count == bytes.count ? bytes : Array(bytes[offset..<offset + count]))
        return .bytes(count)
    }

    private var roomBytes: Int { Self.capacityBytes - (peer?.unread.count ?? 0) }

    /// Calls `action` once, as soon as a send would not block.
    func whenWritable(_ action: @escaping () -> Void) {
        if roomBytes > 0 { network.scheduler.after(0...0, action) } else { onWritable = action }
    }

    func cut() {
        (isCut, isPaused, unread) = (true, false, [])
        for case let end? in [peer, self] {
            (end.peer, end.onWritable) = (nil, nil)
            end.scheduleDelivery()
        }
    }

    // MARK: Receiving

    func receive(_ receiver: @escaping Receiver) {
        self.receiver = receiver
        scheduleDelivery()
    }

    func pauseReading() { isPaused = true }

    func resumeReading() {
        isPaused = false
        scheduleDelivery()
    }

    private func scheduleDelivery() {
        guard !isDeliveryDue, !unread.isEmpty || peer == nil else { return }
        isDeliveryDue = true
        network.scheduler.after(Self.latencyNanoseconds) { self.deliver() }
    }

    private func deliver() {
        isDeliveryDue = false
        guard !isPaused, let receiver else { return }
        guard !unread.isEmpty else {
            self.receiver = nil
            return receiver(nil)
        }
        receiver(exchange(&unread, with: []))
        let onWritable = peer?.onWritable.take()
        onWritable?()
        scheduleDelivery()
    }
}
