import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import ConclaveTree

/// Fault injection for tests; see ``LocalQuorum``.
extension ZooKeeperServer {
    /// Stops the server abruptly, as SIGKILL would. Connections are closed, and only a disk write already in progress
    /// completes. Returns when another server can start on the same data and ports.
    package func kill() async {
        loop.submit { [driver] in driver.withValue { $0.kill() } }
        gate.killIfShut()
        _ = await ending.outcome.outcome()
        await release()
    }

    /// Pauses the event loop and storage, as SIGSTOP would. The kernel still accepts connections and data for the
    /// server. Returns once the server is paused.
    package func pause() async {
        guard gate.shut() else { return }
        await withCheckedContinuation { waiter in
            loop.submit { [driver, gate] in
                waiter.resume()
                if !gate.pass() { driver.withValue { $0.kill() } }
            }
        }
    }

    /// Resumes a paused server.
    package func resume() { gate.open() }

    /// Stalls the server's disk. The server keeps running, but nothing more is written, synced or read.
    package func stopDisk() { gate.shutDisk() }

    /// Resumes a stalled disk.
    package func resumeDisk() { gate.openDisk() }

    /// Starts or stops simulating a disk that has room for the log but not for snapshots.
    package func setDiskFull(_ isFull: Bool) { gate.setFull(isFull) }

    /// Disconnects from the servers at `ports` and refuses to dial them. The set replaces the ports of any earlier
    /// call.
    package func sever(from ports: Set<UInt16>) async {
        await loop.perform { [driver] in driver.withValue { $0.peers?.sever(from: ports) } }
    }

    /// Like ``sever(from:)``, but does not wait. A paused server applies the change when it resumes.
    package func severLater(from ports: Set<UInt16>) {
        loop.submit { [driver] in driver.withValue { $0.peers?.sever(from: ports) } }
    }

    /// Resets all client connections without ending their sessions.
    package func cutClients() async {
        await loop.perform { [driver] in driver.withValue { $0.cutClients() } }
    }

    /// Expires a session immediately.
    /// - Returns: `false` if there is no such session, and `nil` if another server controls its expiry.
    package func expire(_ session: SessionID) async -> Bool? {
        await loop.perform { [driver] in driver.withValue { $0.expire(session) } }
    }

    /// Whether the server has terminated, for any reason.
    package var hasEnded: Bool { ending.outcome.value != nil }

    /// Returns the server's current epoch, or `nil` if it is standalone.
    func epoch() async -> Int64? {
        await loop.perform { [driver] in driver.withValue { $0.replica.phase == .alone ? nil : $0.replica.currentEpoch }
        }
    }

    /// Returns the number of bytes held in memory for pending disk writes.
    func bytesForDisk() async -> Int {
        await loop.perform { [driver] in driver.withValue { $0.replica.backlogBytes } }
    }

    /// Returns the last applied zxid and the digest of the tree.
    package func fingerprint() async -> (zxid: Zxid, digest: Int64) {
        await loop.perform { [driver] in
            driver.withValue { ($0.replica.tree.lastProcessed, $0.replica.tree.digest) }
        }
    }
}
