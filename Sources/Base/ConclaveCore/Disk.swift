/// The file system operations that the storage layer needs.
///
/// `ConclaveSystem` has the real implementation. Tests use a simulated disk that loses unsynced data, tears writes and
/// fails on demand. All calls block, and are made by the single thread that owns the storage. Paths use `/` as the
/// separator, and are absolute or relative to the working directory.
///
/// A disk gives only these guarantees after a crash:
/// - bytes are certain to survive only after `synchronize(_:)` of their file returned;
/// - a created, renamed or removed name is certain only after `synchronizeDirectory(_:)` of its folder returned;
/// - unsynced bytes may survive in part, in any order of 512-byte sectors.
package protocol Disk {
    /// An opaque handle for an open file.
    associatedtype File

    /// Returns the sorted names in a directory. Throws `.notFound` if the directory does not exist.
    mutating func list(_ directory: String) throws(DiskError) -> [String]
    /// Creates a directory and its missing parents. Does nothing if the directory exists.
    mutating func createDirectory(_ directory: String) throws(DiskError)
    /// Syncs a directory, so that its entries survive a crash.
    mutating func synchronizeDirectory(_ directory: String) throws(DiskError)

    /// Opens an existing file for reading.
    mutating func open(_ path: String) throws(DiskError) -> File
    /// Opens an existing file for reading and writing.
    mutating func openForWriting(_ path: String) throws(DiskError) -> File
    /// Creates an empty file for writing. Throws `.exists` if the file already exists.
    mutating func create(_ path: String) throws(DiskError) -> File
    mutating func close(_ file: File)

    /// The length of a file in bytes.
    mutating func size(of file: File) throws(DiskError) -> Int64
    /// Appends up to `count` bytes from `offset` to `buffer`; fewer only at the end of the file.
    /// - Returns: how many bytes were read; 0 at the end.
    mutating func read(_ file: File, at offset: Int64, count: Int, into buffer: inout [UInt8]) throws(DiskError) -> Int
    /// Writes all bytes at an offset, growing the file if it must.
    mutating func write(_ file: File, _ bytes: Span<UInt8>, at offset: Int64) throws(DiskError)
    /// Reserves space so that the file reads as zeros up to `size` and later writes below it cannot run out of room.
    mutating func preallocate(_ file: File, size: Int64) throws(DiskError)
    /// Truncates a file to `size` bytes.
    mutating func truncate(_ file: File, to size: Int64) throws(DiskError)
    /// Syncs a file, so that everything written to it survives a crash. Callers must not retry after a failure.
    mutating func synchronize(_ file: File) throws(DiskError)
    /// Syncs several files and folders at the same time, so that a slow disk delays the caller only once. After a crash
    /// during the call, any subset of them may have been synced.
    mutating func synchronize(files: [File], directories: [String]) throws(DiskError)

    /// Renames a file, replacing any existing file at `newPath`.
    mutating func rename(_ path: String, to newPath: String) throws(DiskError)
    mutating func remove(_ path: String) throws(DiskError)
    /// Whether a file or folder of that name exists.
    mutating func exists(_ path: String) throws(DiskError) -> Bool
    /// Returns the free and total space of the file system that holds a directory, or `nil` if that is unknown.
    func space(in directory: String) -> DiskSpace?
}

package typealias DiskSpace = (freeBytes: Int64, totalBytes: Int64)

extension Disk {
    /// The default implementation syncs sequentially, which is just as safe but slower.
    package mutating func synchronize(files: [File], directories: [String]) throws(DiskError) {
        for file in files { try synchronize(file) }
        for directory in directories { try synchronizeDirectory(directory) }
    }

    package func space(in directory: String) -> DiskSpace? { nil }
}

/// The failure of a file system operation.
package struct DiskError: Error, Equatable, Sendable {
    package enum Reason: Equatable, Sendable {
        case notFound
        case exists
        case full
        case notPermitted
        case other(errno: Int32)
    }

    package let reason: Reason
    /// A human-readable message with the failed call and the operating system's error.
    package let message: String
    package let path: String

    package init(_ reason: Reason, path: String, message: String) {
        self.reason = reason
        self.path = path
        self.message = message
    }
}

extension DiskError: CustomStringConvertible {
    package var description: String { path + ": " + message }
}

/// Proof that every transaction up to a zxid has been synced.
///
/// Acknowledgements can be built only from a receipt, so they never precede the sync. Only `ConclaveStorage` and the
/// simulator may create a receipt, which a test in `Tests/Rules` enforces.
package struct DurableReceipt: Equatable, Sendable {
    package let through: Zxid

    package init(syncedThrough zxid: Zxid) { through = zxid }
}
