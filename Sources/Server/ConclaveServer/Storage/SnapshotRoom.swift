import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// What writing a snapshot takes, asked for before it begins.
///
/// An error of storage ends the server, because nobody knows then what is on the disk. A snapshot can wait instead: without it only
/// the next start takes longer. So none is begun that could not be finished, or that would take the last room from the log.
struct SnapshotRoom: Sendable {
    /// Where snapshots lie.
    let directory: String
    /// Where logs lie, if the server purges them.
    var purgedLogs: String?

    /// The room that a snapshot leaves to logs and epochs.
    private static let logBytes: Int64 = 16 << 20
    /// A snapshot that lets a purge remove long logs leaves only this much, because nothing else can free the disk.
    private static let leastLogBytes: Int64 = 1 << 20
    /// A snapshot is written and read back while a log begins; a few more are for others.
    static let descriptorCount = 8

    /// Blocks for some milliseconds.
    ///
    /// - Parameter bytes: how long the file will be, about.
    /// - Returns: what is missing, for people; `nil` if nothing is.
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

    /// Names the folders that take room and are not needed to serve.
    private var advice: String {
        var disk = FileDisk()
        let kept = [FileName.damaged, FileName.replaced].map { directory + "/" + $0 }
            .filter { (try? disk.exists($0)) == true }
        return kept.isEmpty ? "" : "; what was set aside can be moved to another disk: " + kept.joined(separator: ", ")
    }
}

extension ServerConfiguration {
    var snapshotRoom: SnapshotRoom {
        let purges = purgesAfterSnapshots || purgeIntervalSeconds > 0
        return SnapshotRoom(
            directory: PathText.join(dataDirectory, FileName.versionDirectory),
            purgedLogs: purges ? PathText.join(logDirectory, FileName.versionDirectory) : nil)
    }
}
