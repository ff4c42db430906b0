import ConclaveCore

/// The state that ``Recovery`` hands to the ``Store`` that it opens, and that the store hands back to recover again.
struct StoreParts<D: Disk> {
    var volume: Volume<D>
    let directory: DataDirectory
    let options: StorageOptions
    var member: MemberFiles<D>
    var snapshots: SnapshotStore<D>
    var schedule: SnapshotSchedule
    /// The file that records how far the log is synced. Recovery opens it.
    var mark: ConfirmedMark<D>?
    /// The newest transaction of the history.
    var lastZxid = Zxid(rawValue: -1)

    init(disk: D, directory: DataDirectory, options: StorageOptions) {
        volume = Volume(disk: disk)
        self.directory = directory
        self.options = options
        member = MemberFiles(directory)
        snapshots = SnapshotStore(directory, options)
        schedule = SnapshotSchedule(options)
    }

    mutating func closeMark() {
        mark?.close(&volume)
        mark = nil
    }
}
