import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Keeps the ``MemberRoster`` in the data directory of an embedded replica. The caller must hold the directory's lock.
package struct RosterStore<D: Disk> {
    package static var fileName: String { "conclave.servers" }
    /// Two lists of the longest host names need half of this.
    private static var limitBytes: Int { 16_384 }

    private let directory: String
    private var files: StoppedDirectory<D>
    /// Where ``start(_:)`` has put the data of a server that has left, as text for a message.
    package private(set) var setAsideIn: String?

    package init(disk: D, dataDirectory: String, logDirectory: String) {
        directory = dataDirectory
        files = StoppedDirectory(disk: disk, dataDirectory: dataDirectory, logDirectory: logDirectory)
    }

    package var disk: D { files.disk }

    /// Decides how the replica starts, and makes that decision durable. A replica whose server has left the ensemble
    /// first sets its data aside. After a crash at any step, the next call completes the work.
    package mutating func start(_ desired: DesiredMembers) throws(StorageError) -> MemberRoster.Start {
        let isRestored = try removeRosterFromBeforeRestore()
        let stored = try read()
        if stored?.hasLeft == true {
            _ = try files.prepare()
            var folders: String?
            if try files.highestStoredEpoch() > 0 { try files.setAside(awaitsHistory: true) { folders = $0 } }
            setAsideIn = folders
        }
        // Only an assumed roster needs the data to tell whether it has been in force.
        let hasJoined = stored?.isAssumed == true && !isRestored ? try files.hasJoined() : false
        let owner = hasJoined ? try files.owner().map(ServerID.init(rawValue:)) : nil
        let start = MemberRoster.start(desired, stored: stored, hasJoined: hasJoined, owner: owner)
        if case .server(_, let roster) = start, roster != stored { try save(roster) }
        return start
    }

    /// Makes restored data begin with the desired members, as it does on an empty volume. If some copies kept an
    /// earlier roster, both lists could have a majority.
    ///
    /// - Returns: whether the data is still as a restore has written it.
    private mutating func removeRosterFromBeforeRestore() throws(StorageError) -> Bool {
        guard let history = try files.restoredHistory() else { return false }
        var volume = Volume(disk: files.disk)
        defer { files.disk = volume.disk }
        let (folder, mark) = (PathText.join(directory, FileName.versionDirectory), Array("\(history.rawValue)".utf8))
        guard try volume.readSmallFile(PathText.join(folder, FileName.relisted)) != mark else { return true }
        let path = PathText.join(directory, Self.fileName)
        if try volume.exists(path) { try volume.remove(path) }
        try volume.synchronizeDirectory(directory)
        try volume.publish(mark, as: FileName.relisted, in: folder)
        return true
    }

    /// Replaces the stored roster atomically and durably.
    package mutating func save(_ roster: MemberRoster) throws(StorageError) {
        var volume = Volume(disk: files.disk)
        defer { files.disk = volume.disk }
        try volume.publish(Array(roster.text.utf8), as: Self.fileName, in: directory)
    }

    /// Returns the stored roster, or `nil` if no server has been started in the directory.
    package mutating func read() throws(StorageError) -> MemberRoster? {
        var volume = Volume(disk: files.disk)
        defer { files.disk = volume.disk }
        let path = PathText.join(directory, Self.fileName)
        guard let bytes = try volume.readSmallFile(path, limit: Self.limitBytes) else { return nil }
        do {
            return try MemberRoster(text: String(decoding: bytes, as: UTF8.self))
        } catch {
            throw StorageError(.corrupt, file: path, error.description)
        }
    }
}
