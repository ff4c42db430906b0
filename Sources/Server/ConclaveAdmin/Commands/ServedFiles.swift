import ConclaveCore
import ConclaveStorage
import ConclaveSystem
import Synchronization

/// Implements the `files` command for one connection: it lists and reads the files that a backup needs. Performs
/// blocking I/O.
///
/// ```
/// folder=data|logs               the names in version-2 of dataDir or dataLogDir, one on a line
///   &name=NAME&handle=N          opens the file as N, unless N is open; the header file_size has its length
///     &offset=N&count=N          reads; zeros at the end are not sent, the header zeros counts them
///     &sync=true                 syncs the file first
/// &close=N                       closes handle N; may be repeated, and added to any request
/// ```
///
/// A file stays open until the client closes it or disconnects, so it remains readable after a purge. A request for a
/// missing file gets status 404.
package final class ServedFiles: Sendable {
    /// The header that carries the protocol version in every response that this class builds.
    package static let versionHeader = "conclave_files"
    package static let version = 1

    private let folders: [String: String]
    private let files = Mutex<[String: FileDisk.File]>([:])

    init(_ configuration: AdminConfiguration) {
        folders = ["data": configuration.snapshotFolder, "logs": configuration.logFolder]
    }

    deinit {
        var disk = FileDisk()
        for file in files.withLock({ $0 }).values { disk.close(file) }
    }

    /// Returns whether a file may be served. Only the server's storage files are, never other files that an operator
    /// keeps in the same directory.
    static func isOffered(_ name: String) -> Bool {
        guard name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "/") }) else { return false }
        return FileName.logZxid(name) != nil || FileName.snapshot(name) != nil
            || [FileName.acceptedEpoch, FileName.currentEpoch, FileName.confirmed, FileName.history].contains(name)
    }

    func answer(_ request: HTTPRequest) throws -> HTTPResponse {
        var disk = FileDisk()
        for handle in request.texts(of: "close") {
            if let file = files.withLock({ $0.removeValue(forKey: handle) }) { disk.close(file) }
        }
        guard let folder = folders[request.text(of: "folder") ?? ""] else {
            throw HTTPError(400, "folder must be data or logs")
        }
        var response = HTTPResponse(type: "application/octet-stream")
        response.headers = [(Self.versionHeader, "\(Self.version)")]
        guard let name = request.text(of: "name") else {
            response.body = Array(try disk.list(folder).filter(Self.isOffered).map { $0 + "\n" }.joined().utf8)
            return response
        }
        guard Self.isOffered(name) else { throw HTTPError(400, "name must be one that the folder lists") }
        guard let handle = try request.number("handle"),
            let offset = Int(digits: (request.text(of: "offset") ?? "0").utf8),
            offset < .max / 2, case let count = Int(try request.number("count") ?? 0),
            (0...HTTPLimits.filePart.value).contains(count)
        else { throw HTTPError(400, "expected handle, offset, and a count of at most \(HTTPLimits.filePart.value)") }
        guard let file = try file(folder + "/" + name, as: "\(handle)") else {
            response.status = 404
            return response
        }
        if request.text(of: "sync") == "true" { try disk.synchronize(file) }
        let read = try disk.read(file, at: Int64(offset), count: count, into: &response.body)
        response.body.removeLast(read - Self.endOfContent(response.body))
        response.headers += [("file_size", "\(try disk.size(of: file))"), ("zeros", "\(read - response.body.count)")]
        return response
    }

    /// Returns the length of `bytes` without trailing 512-byte blocks of zeros. Most of an active log file is such
    /// padding.
    private static func endOfContent(_ bytes: [UInt8]) -> Int {
        let zeros = [UInt8](repeating: 0, count: 512)
        var end = bytes.count
        while end >= zeros.count, Array(bytes[(end - zeros.count)..<end]) == zeros { end -= zeros.count }
        return end
    }

    private func file(_ path: String, as handle: String) throws -> FileDisk.File? {
        let (known, count) = files.withLock { ($0[handle], $0.count) }
        if let known {
            guard known.path == path else { throw HTTPError(400, "this handle refers to another file") }
            return known
        }
        guard count < HTTPLimits.openFiles.value else {
            throw HTTPError(429, "a connection may have at most \(HTTPLimits.openFiles.value) files open")
        }
        var disk = FileDisk()
        do throws(DiskError) {
            let file = try disk.open(path)
            files.withLock { $0[handle] = file }
            return file
        } catch {
            guard error.reason == .notFound else { throw error }
            return nil
        }
    }
}
