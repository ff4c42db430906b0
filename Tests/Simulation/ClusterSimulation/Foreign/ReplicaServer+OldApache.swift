import ConclaveCore
import ConclaveReplica
import ConclaveSimulator

/// Connects an ``OldApacheServer`` to the simulated disk.
extension ReplicaServer {
    /// Queues the write of the epoch ahead of the transactions of a DIFF.
    /// - Returns: the bytes from the leader that the machine gets now.
    mutating func storeEpochEarly(_ bytes: [UInt8], _ world: inout World) -> [UInt8] {
        guard let (passed, epoch) = oldApache?.received(bytes) else { return bytes }
        if let epoch, epoch > replica?.currentEpoch ?? 0 {
            let order = StorageRequest.saveCurrentEpoch(epoch, nextHistory: nil)
            orders.append(order)
            world.orderStorage(bytes: order.byteCount)
            oldApache?.earlyEpochWrites += 1
            oldApache?.logDelayMilliseconds = world.random.between(0...300)
        }
        return passed
    }

    /// Whether a report belongs to an early write of the epoch, which the machine did not request.
    mutating func isUnordered(_ report: StorageReport) -> Bool {
        guard case .currentEpochSaved = report, oldApache?.earlyEpochWrites ?? 0 > 0 else { return false }
        oldApache?.earlyEpochWrites -= 1
        return true
    }

    /// Returns how much longer than usual a storage request takes, in milliseconds.
    mutating func delay(of order: StorageRequest) -> Int64 {
        guard case .append = order, let delay = oldApache?.logDelayMilliseconds else { return 0 }
        oldApache?.logDelayMilliseconds = 0
        return delay
    }
}
