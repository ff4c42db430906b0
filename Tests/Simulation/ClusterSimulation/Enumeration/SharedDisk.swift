import ConclaveCore
import ConclaveSimulator

/// A ``SimulatedDisk`` behind a reference, for code that takes a disk by value and does not hand it back.
final class SharedDisk: Disk {
    typealias File = SimulatedDisk.File

    private(set) var disk: SimulatedDisk

    init(_ disk: SimulatedDisk) { self.disk = disk }

    func list(_ directory: String) throws(DiskError) -> [String] { try disk.list(directory) }
    func createDirectory(_ directory: String) throws(DiskError) { try disk.createDirectory(directory) }
    func synchronizeDirectory(_ directory: String) throws(DiskError) { try disk.synchronizeDirectory(directory) }
    func open(_ path: String) throws(DiskError) -> File { try disk.open(path) }
    func openForWriting(_ path: String) throws(DiskError) -> File { try disk.openForWriting(path) }
    func create(_ path: String) throws(DiskError) -> File { try disk.create(path) }
    func close(_ file: File) { disk.close(file) }
    func size(of file: File) throws(DiskError) -> Int64 { try disk.size(of: file) }
    func preallocate(_ file: File, size: Int64) throws(DiskError) { try disk.preallocate(file, size: size) }
    func truncate(_ file: File, to size: Int64) throws(DiskError) { try disk.truncate(file, to: size) }
    func synchronize(_ file: File) throws(DiskError) { try disk.synchronize(file) }
    func space(in directory: String) -> DiskSpace? { disk.space(in: directory) }
    func rename(_ path: String, to newPath: String) throws(DiskError) { try disk.rename(path, to: newPath) }
    func remove(_ path: String) throws(DiskError) { try disk.remove(path) }
    func exists(_ path: String) throws(DiskError) -> Bool { try disk.exists(path) }

    func read(_ file: File, at offset: Int64, count: Int, into buffer: inout [UInt8]) throws(DiskError) -> Int {
        try disk.read(file, at: offset, count: count, into: &buffer)
    }

    func write(_ file: File, _ bytes: Span<UInt8>, at offset: Int64) throws(DiskError) {
        try disk.write(file, bytes, at: offset)
    }

    func synchronize(files: [File], directories: [String]) throws(DiskError) {
        try disk.synchronize(files: files, directories: directories)
    }
}
