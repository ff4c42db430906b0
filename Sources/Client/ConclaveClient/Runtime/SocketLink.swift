import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Handles the readiness events of one open connection on the event loop.
final class SocketLink: ReadinessHandler {
    let number: UInt32
    let shared: SharedSocket
    var token: WatchToken?
    /// Whether the server has sent application data over TLS, which shows that it has accepted the client's
    /// certificate.
    private var isAccepted = false
    private let runtime: SystemRuntime
    private let driver: SessionDriver

    /// The maximum number of reads per readiness event, so that other connections are not starved.
    private static let readsPerTurn = 8

    init(_ number: UInt32, _ socket: SharedSocket, runtime: SystemRuntime, driver: SessionDriver) {
        self.number = number
        shared = socket
        self.runtime = runtime
        self.driver = driver
    }

    func ready(_ readiness: Readiness) {
        if readiness.contains(.writable) {
            if let token { runtime.loop.update(token, to: .readable) }
            driver.becameWritable()
        }
        guard readiness.contains(.readable) || readiness.contains(.broken) else { return }
        for _ in 0..<Self.readsPerTurn where token != nil {
            let result = runtime.loop.receive(from: shared.socket) { bytes in
                if let tls = shared.tls { decrypt(bytes, tls) } else { driver.received(number, bytes) }
            }
            switch result {
            case .bytes(0): return lost("the server closed the connection")
            case .bytes(let count): if count < Self.fullRead { return }
            case .wouldBlock: return
            case .failed(let errno): return lost(errno.description)
            }
        }
    }

    /// A read that returns fewer bytes than this has drained the socket.
    private static let fullRead = 64 << 10

    private func decrypt(_ records: Span<UInt8>, _ tls: SecureStream) {
        do {
            let (bytes, hasEnded) = try tls.open(records)
            if !bytes.isEmpty {
                isAccepted = true
                driver.received(number, bytes.span)
            }
            if hasEnded { lost("the server closed the connection") }
        } catch {
            lost(error.description)
        }
    }

    private func lost(_ reason: String) {
        // In TLS 1.3, the server checks the client's certificate after the client has finished its handshake. An early
        // close may therefore be a rejection, so reload the files in case the certificate has been renewed.
        if !isAccepted { driver.tls?.refreshInBackground() }
        runtime.disconnect(number)
        driver.lost(number, reason)
    }

    func abandoned() {
        token = nil
        driver.loopEnded()
    }
}
