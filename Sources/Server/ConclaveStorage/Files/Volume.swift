import ConclaveCore

/// Wraps a disk, converts its errors to ``StorageError``, and adds the compound operations that storage needs.
package struct Volume<D: Disk> {
    package var disk: D

    package init(disk: D) { self.disk = disk }

    package mutating func list(_ directory: String) throws(StorageError) -> [String] {
        do { return try disk.list(directory) } catch { throw StorageError(error) }
    }

    package mutating func exists(_ path: String) throws(StorageError) -> Bool {
        do { return try disk.exists(path) } catch { throw StorageError(error) }
    }

    package mutating func synchronizeDirectory(_ directory: String) throws(StorageError) {
        do { try disk.synchronizeDirectory(directory) } catch { throw StorageError(error) }
    }

    package mutating func open(_ path: String) throws(StorageError) -> D.File {
        do { return try disk.open(path) } catch { throw StorageError(error) }
    }

    package mutating func openForWriting(_ path: String) throws(StorageError) -> D.File {
        do { return try disk.openForWriting(path) } catch { throw StorageError(error) }
    }

    mutating func create(_ path: String) throws(StorageError) -> D.File {
        do { return try disk.create(path) } catch { throw StorageError(error) }
    }

    package mutating func close(_ file: D.File) { disk.close(file) }

    package mutating func size(of file: D.File) throws(StorageError) -> Int64 {
        do { return try disk.size(of: file) } catch { throw StorageError(error) }
    }

    package mutating func read(
        _ file: D.File, at offset: Int64, count: Int, into buffer: inout [UInt8]
    ) throws(StorageError) -> Int {
        do { return try disk.read(file, at: offset, count: count, into: &buffer) } catch { throw StorageError(error) }
    }

    package mutating func write(_ file: D.File, _ bytes: Span<UInt8>, at offset: Int64) throws(StorageError) {
        do { try disk.write(file, bytes, at: offset) } catch { throw StorageError(error) }
    }

    mutating func preallocate(_ file: D.File, size: Int64) throws(StorageError) {
        do { try disk.preallocate(file, size: size) } catch { throw StorageError(error) }
    }

    package mutating func truncate(_ file: D.File, to size: Int64) throws(StorageError) {
        do { try disk.truncate(file, to: size) } catch { throw StorageError(error) }
    }

    package mutating func synchronize(_ file: D.File) throws(StorageError) {
        do { try disk.synchronize(file) } catch { throw StorageError(error) }
    }

    mutating func synchronize(files: [D.File], directories: [String] = []) throws(StorageError) {
        do { try disk.synchronize(files: files, directories: directories) } catch { throw StorageError(error) }
    }

    package mutating func rename(_ path: String, to newPath: String) throws(StorageError) {
        do { try disk.rename(path, to: newPath) } catch { throw StorageError(error) }
    }

    package mutating func remove(_ path: String) throws(StorageError) {
        do { try disk.remove(path) } catch { throw StorageError(error) }
    }

    // MARK: Compound operations

    /// Creates a folder and its missing parents so that all of them survive a crash.
    ///
    /// Folders are created from the top down, and each folder's parent is synced before the next folder is created. An
    /// earlier crash can therefore have left only the deepest existing folder unsynced, and its parent is synced again
    /// here.
    package mutating func createDurableDirectory(_ directory: String) throws(StorageError) {
        var missing: [String] = []
        var current = directory
        while current != "/", current != ".", try !exists(current) {
            missing.append(current)
            current = PathText.parent(of: current)
        }
        if missing.isEmpty {
            return try synchronizeDirectory(PathText.parent(of: directory))
        }
        if current != "/", current != "." {
            do { try disk.synchronizeDirectory(PathText.parent(of: current)) } catch {
                // The server may lack permission for a folder above the data directory. The server did not create such
                // a folder, so it need not sync it.
                guard error.reason == .notPermitted else { throw StorageError(error) }
            }
        }
        for folder in missing.reversed() {
            do { try disk.createDirectory(folder) } catch { throw StorageError(error) }
            try synchronizeDirectory(PathText.parent(of: folder))
        }
    }

    /// Syncs the contents of an existing file. The caller must sync the folder to make the name durable.
    mutating func synchronize(path: String) throws(StorageError) {
        let file = try openForWriting(path)
        defer { close(file) }
        try synchronize(file)
    }

    /// Copies the first `end` bytes of `file` to `path`, replacing any file there. The caller syncs and closes the
    /// copy.
    mutating func copy(_ file: D.File, through end: Int64, to path: String) throws(StorageError) -> D.File {
        if try exists(path) { try remove(path) }
        let copy = try create(path)
        do throws(StorageError) { try transfer(0..<end, from: file, to: copy) } catch {
            close(copy)
            throw error
        }
        return copy
    }

    /// Copies a range of `source` to the same offsets, plus `shift`, in `target`. The two may be the same file.
    mutating func transfer(_ range: Range<Int64>, from source: D.File, to target: D.File, shift: Int64 = 0)
        throws(StorageError)
    {
        var offset = range.lowerBound
        while offset < range.upperBound {
            var bytes: [UInt8] = []
            let wanted = Int(min(range.upperBound - offset, 1 << 20))
            guard try read(source, at: offset, count: wanted, into: &bytes) > 0 else { return }
            try write(target, bytes.span, at: offset + shift)
            offset += Int64(bytes.count)
        }
    }

    /// Returns the contents of a file, or `nil` if it does not exist. Throws if it is longer than `limit` bytes.
    package mutating func readSmallFile(_ path: String, limit: Int = 4096) throws(StorageError) -> [UInt8]? {
        guard try exists(path) else { return nil }
        let file = try open(path)
        defer { close(file) }
        var bytes: [UInt8] = []
        while try read(file, at: Int64(bytes.count), count: limit + 1 - bytes.count, into: &bytes) > 0 {
            guard bytes.count <= limit else {
                throw StorageError(.corrupt, file: path, "the file has more than \(limit) bytes")
            }
        }
        return bytes
    }

    /// Atomically replaces a small file: writes and syncs a temporary file, renames it, and syncs the folder. After a
    /// crash the file has either its old or its new contents.
    package mutating func publish(_ bytes: [UInt8], as name: String, in directory: String) throws(StorageError) {
        let path = PathText.join(directory, name)
        try writeTemporaries([(path, bytes)])
        try rename(path + FileName.temporarySuffix, to: path)
        try synchronizeDirectory(directory)
    }

    /// Writes a temporary file for each of the given paths, and syncs all of them concurrently.
    ///
    /// - Parameter other: an existing file that is synced together with them.
    mutating func writeTemporaries(_ contents: [(path: String, bytes: [UInt8])], syncing other: String? = nil)
        throws(StorageError)
    {
        var files: [D.File] = []
        defer { for file in files { close(file) } }
        for (path, bytes) in contents {
            let temporary = path + FileName.temporarySuffix
            if try exists(temporary) { try remove(temporary) }
            let file = try create(temporary)
            files.append(file)
            try write(file, bytes.span, at: 0)
        }
        if let other { files.append(try openForWriting(other)) }
        try synchronize(files: files)
    }
}

/// String operations on file paths.
package enum PathText {
    package static func join(_ directory: String, _ name: String) -> String {
        directory.hasSuffix("/") ? directory + name : directory + "/" + name
    }

    /// Quotes a path so that a shell passes it as one argument that does not look like an option.
    static func quoted(_ path: String) -> String {
        let word = path.hasPrefix("-") ? "./" + path : path
        return "'" + word.unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'"
    }

    /// Returns the parent folder: `/` for an entry of the root, and `.` for a bare name.
    static func parent(of path: String) -> String {
        var text = path[...]
        while text.count > 1, text.last == "/" { text.removeLast() }
        guard let slash = text.lastIndex(of: "/") else { return "." }
        let parent = text[..<slash]
        return parent.isEmpty ? "/" : String(parent)
    }
}
