import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// Checks that there are enough disk space and file descriptors before a snapshot begins.
///
/// Any storage error stops the server, whereas postponing a snapshot only makes the next start slower. A snapshot is
/// therefore not started if it could not finish or would leave too little space for the log.
struct SnapshotSpaceCheck: Sendable {
    /// The snapshot folder.
    let directory: String
    /// The log folder, or `nil` if purging is disabled.
    var purgedLogs: String?

    /// The free space that must remain for logs and epoch files after a snapshot.
    private static let logBytes: Int64 = 16 << 20
    /// The smaller reserve that applies when the snapshot would let a purge free more than its own size, because
    /// nothing else can free that space.
    private static let leastLogBytes: Int64 = 1 << 20
    /// The descriptors that must be free: enough to write and verify a snapshot while a new log is opened, plus a
    /// margin.
    static let descriptorCount = 8

    /// Returns a description of the missing resource, or `nil` if the snapshot can begin. Blocks for a few
    /// milliseconds.
    ///
    /// - Parameter bytes: the estimated size of the snapshot.
    func shortage(for bytes: Int64) -> String? {
        var held: [FileDescriptor] = []
        defer { for descriptor in held { descriptor.close() } }
        do throws(SystemError) {
            for _ in 0..<Self.descriptorCount { held.append(try FileDescriptor.reserve()) }
        } catch {
            return "\(error)"
        }
        do throws(DiskError) {
            let needed = bytes + (purgeableBytes > bytes + Self.leastLogBytes ? Self.leastLogBytes : Self.logBytes)
            if try FileDisk().hasRoom(for: needed, in: directory) { return nil }
            return "\(directory) has no room for \(needed >> 20) MiB" + advice
        } catch {
            return "\(error)"
        }
    }

    private var purgeableBytes: Int64 {
        var disk = FileDisk()
        // A log that cannot be opened counts as empty.
        guard let purgedLogs, let names = try? disk.list(purgedLogs) else { return 0 }
        return names.filter { FileName.logZxid($0) != nil }.reduce(0) { total, name in
            guard let file = try? disk.open(PathText.join(purgedLogs, name)) else { return total }
            defer { disk.close(file) }
            return total + ((try? disk.size(of: file)) ?? 0)
        }
    }

    /// A hint that names the folders of set-aside files, which the operator can move to free space.
    private var advice: String {
        var disk = FileDisk()
        let kept = [FileName.damaged, FileName.replaced].map { directory + "/" + $0 }
            .filter { (try? disk.exists($0)) == true }
        return kept.isEmpty
            ? "" : "; these folders of old files can be moved to another disk: " + kept.joined(separator: ", ")
    }
}

extension ServerConfiguration {
    var snapshotRoom: SnapshotSpaceCheck {
        let purges = purgesAfterSnapshots || purgeIntervalSeconds > 0
        return SnapshotSpaceCheck(
            directory: PathText.join(dataDirectory, FileName.versionDirectory),
            purgedLogs: purges ? PathText.join(logDirectory, FileName.versionDirectory) : nil)
    }
}
