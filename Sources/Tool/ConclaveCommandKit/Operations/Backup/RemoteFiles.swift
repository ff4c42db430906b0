import ConclaveAdmin
import ConclaveCore
import ConclaveStorage
import ConclaveTLS

/// The files of a server, read through the command `files` of its admin port (``ServedFiles``). Every call blocks.
///
/// After one failure, every call fails until ``resume()``. The backup skips unreadable files, and would leave a gap if
/// it mistook a broken connection for a single unreadable file.
package final class RemoteFiles {
    struct File {
        let path: String
        fileprivate let query: String
        fileprivate let handle: Int
    }

    let address: AdminAddress
    /// The server's client ports, as reported in its last response.
    private(set) var ports: (plain: Int?, secure: Int?)
    private let link: AdminClient
    private let authorization: [UInt8]
    private var failure: DiskError?
    private var lastHandle = 0
    /// The handles closed since the last request. The next request tells the server to close them.
    private var closed: [Int] = []

    /// - Parameter authorization: The value of the `Authorization` header. It must not contain line breaks.
    package init(
        _ address: AdminAddress, authorization: [UInt8], tls: TLSSource?, connectMilliseconds: Int64
    ) throws(ZooKeeperError) {
        link = try AdminClient(address, tls: tls, connectMilliseconds: connectMilliseconds)
        (self.address, self.authorization) = (address, authorization)
    }

    /// The virtual paths that represent the server's `dataDir` and `dataLogDir`.
    var directories: (data: String, logs: String) { (address.origin + "/data", address.origin + "/logs") }

    func resume() { failure = nil }

    func list(_ directory: String) throws(DiskError) -> [String] {
        String(bytes: try ask(place(directory).folder, for: directory).body).split(separator: "\n").map(String.init)
    }

    func exists(_ path: String) throws(DiskError) -> Bool {
        let (folder, name) = try place(path)
        let names = try ask(folder, for: path).body.split(separator: UInt8(ascii: "\n"))
        return name.map { name in names.contains { $0.elementsEqual(name.utf8) } } ?? true
    }

    func open(_ path: String) throws(DiskError) -> File {
        let (folder, name) = try place(path)
        lastHandle += 1
        let file = File(path: path, query: "\(folder)&name=\(name ?? "")&handle=\(lastHandle)", handle: lastHandle)
        _ = try ask(file.query, for: path, mayBeAbsent: true)
        return file
    }

    func close(_ file: File) { closed.append(file.handle) }

    func size(of file: File) throws(DiskError) -> Int64 {
        guard let size = try ask(file.query, for: file.path).number("file_size") else {
            throw fail("the answer has no size", file.path)
        }
        return Int64(size)
    }

    func synchronize(_ file: File) throws(DiskError) { _ = try ask(file.query + "&sync=true", for: file.path) }

    func read(_ file: File, at offset: Int64, count: Int, into buffer: inout [UInt8]) throws(DiskError) -> Int {
        var done = 0
        while done < count {
            let wanted = min(count - done, HTTPLimits.filePart.value)
            let answer = try ask(file.query + "&offset=\(offset + Int64(done))&count=\(wanted)", for: file.path)
            guard let zeros = answer.number("zeros"), zeros <= wanted - answer.body.count else {
                throw fail("the answer has more than the \(wanted) bytes that were asked for", file.path)
            }
            buffer += answer.body
            buffer += [UInt8](repeating: 0, count: zeros)
            done += answer.body.count + zeros
            if answer.body.count + zeros < wanted { break }
        }
        return done
    }

    private func place(_ path: String) throws(DiskError) -> (folder: String, name: Substring?) {
        let steps = path.dropFirst(address.origin.count).split(separator: "/")
        guard (2...3).contains(steps.count), steps[1] == FileName.versionDirectory else {
            throw DiskError(.notFound, path: path, message: "the admin port offers only \(FileName.versionDirectory)")
        }
        return ("folder=\(steps[0])", steps.dropFirst(2).first)
    }

    private func ask(_ query: String, for path: String, mayBeAbsent: Bool = false) throws(DiskError) -> AdminResponse {
        if let failure { throw failure }
        let closing = closed.map { "&close=\($0)" }.joined()
        closed = []
        let head = "GET \(address.path)?\(query)\(closing) HTTP/1.1\r\nHost: \(address.authority)\r\nAuthorization: "
        let answer: AdminResponse
        do { answer = try link.ask(Array(head.utf8) + authorization + Array("\r\n\r\n".utf8)) } catch {
            throw fail(error.message, address.origin)
        }
        guard answer.number(ServedFiles.versionHeader) == ServedFiles.version else {
            throw fail(Self.refusal(answer), address.origin)
        }
        guard answer.status == 200 else {
            let message = "the server has removed this file"
            throw mayBeAbsent ? DiskError(.notFound, path: path, message: message) : fail(message, path)
        }
        ports = (answer.number("client_port"), answer.number("secure_client_port"))
        return answer
    }

    private func fail(_ message: String, _ path: String) -> DiskError {
        let error = DiskError(.other(errno: 0), path: path, message: message)
        failure = error
        return error
    }

    private static func refusal(_ answer: AdminResponse) -> String {
        guard ![200, 404].contains(answer.status) else {
            return
                "no files are offered here. Apache's server is backed up from its data directory"
        }
        // Extract the JSON field "error", keeping only printable ASCII so that it is safe to show on a terminal.
        let text = String(bytes: answer.body.prefix(1_000).filter { $0 >= 0x20 && $0 < 0x7F })
        let reason = text.split(separator: "\"").drop { $0 != "error" }.dropFirst(2).first
        let hint = [401, 403].contains(answer.status) ? "; a backup needs the super user (--auth)" : ""
        return "status \(answer.status)" + (reason.map { ": \($0)" } ?? "") + hint
    }
}
