import ConclaveClient
import ConclaveCore
import ConclaveSimulator

/// The parts of a client that exist only in an embedded run: its session file, and the extra connections that end its
/// predecessor's session.
///
/// The record's format and the code that ends a session are the product's. The file and its lock are simulated.
final class SimulatedReplica {
    let localServer: Int
    private(set) var closingRuntimes: [SimulatedRuntime] = []
    private let process: ClientProcess
    private var recorded = SessionID.none

    init(_ process: ClientProcess, localServer: Int) {
        (self.process, self.localServer) = (process, localServer)
    }

    /// Starts to end the session in the file. Returns `false` if the file names none.
    func endPredecessor(through access: SessionAccess) -> Bool {
        guard let record = SessionRecord(process.world.sessionFile), let runtime = makeClosingRuntime() else {
            return false
        }
        Task(executorPreference: process) { await access.end(record.ticket, on: runtime) }
        return true
    }

    /// Writes the client's current session to the file.
    func record(_ client: ZooKeeperClient) {
        guard client.sessionID != .none, client.sessionID != recorded else { return }
        recorded = client.sessionID
        let record = SessionRecord(origin: [UInt8](repeating: 0, count: 32), ticket: client.ticket)
        process.tell { $0.sessionFile = record.bytes }
    }

    func makeClosingRuntime() -> SimulatedRuntime? {
        guard !process.isDead else { return nil }
        let runtime = SimulatedRuntime(process, continuing: WireWitness(), planted: nil)
        runtime.replica = self
        closingRuntimes.append(runtime)
        return runtime
    }
}
