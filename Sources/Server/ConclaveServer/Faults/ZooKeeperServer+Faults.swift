import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import ConclaveTree

/// What can befall a server, on demand; see ``LocalQuorum``.
extension ZooKeeperServer {
    /// Ends the server without any orderly step, as SIGKILL would: connections are cut, nothing is written beyond what the
    /// disk is being given at this moment. Returns when another server can be started on its data and its ports.
    package func kill() async {
        loop.submit { [driver] in driver.withValue { $0.kill() } }
        gate.killIfShut()
        _ = await ending.outcome.outcome()
        await release()
    }

    /// Holds loop and storage up, as SIGSTOP would: the system goes on taking connections and bytes for the server, which does
    /// not look at them. Returns when it is paused.
    package func pause() async {
        guard gate.shut() else { return }
        await withCheckedContinuation { waiter in
            loop.submit { [driver, gate] in
                waiter.resume()
                if !gate.pass() { driver.withValue { $0.kill() } }
            }
        }
    }

    /// Lets it go on.
    package func resume() { gate.open() }

    /// Has its disk stall, as a disk does whose power or network is gone: the server runs on, and nothing more is written,
    /// synced or read.
    package func stopDisk() { gate.shutDisk() }

    /// Lets its disk go on.
    package func resumeDisk() { gate.openDisk() }

    /// Whether its disk has room for its log only, and not for snapshots.
    package func setDiskFull(_ isFull: Bool) { gate.setFull(isFull) }

    /// Cuts the connections to these ports of other servers, refuses to dial them, and takes up what was refused before and is
    /// not among them.
    package func sever(from ports: Set<UInt16>) async {
        await loop.perform { [driver] in driver.withValue { $0.peers?.sever(from: ports) } }
    }

    /// As ``sever(from:)``, without waiting: for a server that is paused, when it goes on.
    package func severLater(from ports: Set<UInt16>) {
        loop.submit { [driver] in driver.withValue { $0.peers?.sever(from: ports) } }
    }

    /// Cuts the connections of all clients. Their sessions live on.
    package func cutClients() async {
        await loop.perform { [driver] in driver.withValue { $0.cutClients() } }
    }

    /// Ends a session as if it had expired: only the server that decides about sessions can.
    /// - Returns: `false` if there is no such session, `nil` if another server decides about it.
    package func expire(_ session: SessionID) async -> Bool? {
        await loop.perform { [driver] in driver.withValue { $0.expire(session) } }
    }

    /// Whether it has ended, however.
    var hasEnded: Bool { ending.outcome.value != nil }

    /// Which epoch it has promised to follow; `nil` if it is standalone.
    func epoch() async -> Int64? {
        await loop.perform { [driver] in driver.withValue { $0.replica.phase == .alone ? nil : $0.replica.currentEpoch }
        }
    }

    /// How much memory is given to what waits for the disk.
    func bytesForDisk() async -> Int {
        await loop.perform { [driver] in driver.withValue { $0.replica.backlogBytes } }
    }

    /// How far the tree is, and what it holds, as one number.
    package func fingerprint() async -> (zxid: Zxid, digest: Int64) {
        await loop.perform { [driver] in
            driver.withValue { ($0.replica.tree.lastProcessed, $0.replica.tree.digest) }
        }
    }
}
