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

    /// The room that the log keeps. A small snapshot leaves less, because only snapshots let a purge free a full disk.
    static func logBytes(besideSnapshotOf bytes: Int64) -> Int64 { min(16 << 20, max(1 << 20, bytes)) }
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
            let needed = bytes + Self.logBytes(besideSnapshotOf: bytes)
            if try FileDisk().hasRoom(for: needed, in: directory) { return nil }
            return "\(directory) has no room for \(needed >> 20) MiB" + advice
        } catch {
            return "\(error)"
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
