import ConclaveCore
import ConclaveSystem

/// The `Disk` for backups and restores. It writes to the local disk, and reads either locally or from a server's admin
/// port.
///
/// When it runs as root, new files are given to the owner of their folder, so that this user can keep working with
/// them.
struct BackupDisk: Disk {
    enum File {
        case local(FileDisk.File)
        case remote(RemoteFiles, RemoteFiles.File)
    }

    private var disk: FileDisk
    /// If set, every listing, existence check and read goes to this server instead of the local disk.
    private let remote: RemoteFiles?

    /// - Parameter createsPrivateFolders: see ``FileDisk/createsPrivateFolders``.
    init(reading remote: RemoteFiles? = nil, createsPrivateFolders: Bool = false) {
        self.remote = remote
        disk = FileDisk(createsPrivateFolders: createsPrivateFolders)
    }

    // MARK: Reading

    mutating func list(_ directory: String) throws(DiskError) -> [String] {
        if let remote { return try remote.list(directory) }
        return try disk.list(directory)
    }

    mutating func exists(_ path: String) throws(DiskError) -> Bool {
        if let remote { return try remote.exists(path) }
        return try disk.exists(path)
    }

    mutating func open(_ path: String) throws(DiskError) -> File {
        if let remote { return .remote(remote, try remote.open(path)) }
        return .local(try disk.open(path))
    }

    mutating func close(_ file: File) {
        switch file {
        case .local(let file): disk.close(file)
        case .remote(let remote, let file): remote.close(file)
        }
    }

    mutating func size(of file: File) throws(DiskError) -> Int64 {
        switch file {
        case .local(let file): try disk.size(of: file)
        case .remote(let remote, let file): try remote.size(of: file)
        }
    }

    mutating func read(_ file: File, at offset: Int64, count: Int, into buffer: inout [UInt8]) throws(DiskError) -> Int
    {
        switch file {
        case .local(let file): try disk.read(file, at: offset, count: count, into: &buffer)
        case .remote(let remote, let file): try remote.read(file, at: offset, count: count, into: &buffer)
        }
    }

    mutating func synchronize(_ file: File) throws(DiskError) {
        switch file {
        case .local(let file): try disk.synchronize(file)
        case .remote(let remote, let file): try remote.synchronize(file)
        }
    }

    // MARK: Writing

    mutating func createDirectory(_ directory: String) throws(DiskError) {
        let isNew = try !disk.exists(directory)
        try disk.createDirectory(directory)
        if isNew {
            disk.giveToOwnerOfFolder("/" + FileDisk.absolute(directory).split(separator: "/").joined(separator: "/"))
        }
    }

    mutating func create(_ path: String) throws(DiskError) -> File {
        let file = try disk.create(path)
        disk.giveToOwnerOfFolder(path)
        return .local(file)
    }

    mutating func openForWriting(_ path: String) throws(DiskError) -> File { .local(try disk.openForWriting(path)) }

    mutating func write(_ file: File, _ bytes: Span<UInt8>, at offset: Int64) throws(DiskError) {
        try disk.write(Self.local(file), bytes, at: offset)
    }

    mutating func preallocate(_ file: File, size: Int64) throws(DiskError) {
        try disk.preallocate(Self.local(file), size: size)
    }

    mutating func truncate(_ file: File, to size: Int64) throws(DiskError) {
        try disk.truncate(Self.local(file), to: size)
    }

    mutating func synchronizeDirectory(_ directory: String) throws(DiskError) {
        try disk.synchronizeDirectory(directory)
    }
    mutating func rename(_ path: String, to newPath: String) throws(DiskError) { try disk.rename(path, to: newPath) }
    mutating func remove(_ path: String) throws(DiskError) { try disk.remove(path) }

    private static func local(_ file: File) -> FileDisk.File {
        switch file {
        case .local(let file): file
        case .remote(_, let file): preconditionFailure("\(file.path) was opened for reading and is written")
        }
    }
}
