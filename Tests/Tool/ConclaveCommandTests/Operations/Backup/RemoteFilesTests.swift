import ConclaveCore
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@testable import ConclaveAdmin
@testable import ConclaveCommandKit
@testable import ConclaveServer

@Suite("A server's files over the admin port", .live) struct RemoteFilesTests {
    private func remote(_ admin: WatchedServer) throws -> (files: RemoteFiles, folder: String) {
        let files = try RemoteFiles(
            try #require(AdminAddress("http://127.0.0.1:\(admin.port)")),
            authorization: Array(WatchedServer.superUser.utf8),
            tls: nil, connectMilliseconds: 60_000)
        return (files, files.directories.data + "/version-2")
    }

    @Test("The admin port serves only storage files, only to the super user, and only in parts of limited size")
    func access() async throws {
        try await WatchedServer.run { admin in
            try PrivateFile.write("x", to: admin.folder + "/version-2/notes")
            func ask(_ query: String, as proof: String? = WatchedServer.superUser) throws -> WatchedServer.Answer {
                try admin.ask("/commands/files?" + query, as: proof)
            }
            #expect(try ask("folder=data", as: nil).status == 401)
            #expect(try ask("folder=data", as: WatchedServer.anna).status == 403)
            #expect(try ask("folder=data").body.contains("snapshot.0\n") && !ask("folder=data").body.contains("notes"))
            let most = HTTPLimits.filePart.value
            let statuses = [
                "notes": 400, "../users": 400, "snapshot.0/../../users": 400, "snapshot.0%00": 400, "log.ffff": 404,
                "snapshot.0&offset=-1": 400, "snapshot.0&offset=\(Int.max)&count=1": 400, "snapshot.0&count=-1": 400,
                "snapshot.0&count=\(most)&sync=true": 200, "snapshot.0&count=\(most + 1)": 400,
            ]
            for (name, status) in statuses {
                #expect(try ask("folder=data&handle=1&name=" + name).status == status, "\(name)")
            }
            #expect(try ask("folder=..").status == 400)
        }
    }

    @Test("An open remote file can be read whole, including its runs of zeros, after the server has deleted it")
    func purge() async throws {
        try await WatchedServer.run { admin in
            let bytes =
                [1] + [UInt8](repeating: 0, count: HTTPLimits.filePart.value) + [2] + [UInt8](repeating: 0, count: 700)
            let (path, (files, folder)) = (admin.folder + "/version-2/log.ffff", try remote(admin))
            try Data(bytes).write(to: URL(filePath: path))
            let file = try files.open(folder + "/log.ffff")
            try FileManager.default.removeItem(atPath: path)
            #expect(#expect(throws: DiskError.self) { try files.open(folder + "/log.ffff") }?.reason == .notFound)
            var read: [UInt8] = []
            #expect(try files.read(file, at: 0, count: bytes.count + 9, into: &read) == bytes.count)
            let isSame = read == bytes
            #expect(try isSame && files.size(of: file) == bytes.count && !files.exists(folder + "/log.ffff"))
        }
    }

    @Test("Opening one remote file more than the limit fails, and so does every later call until `resume()`")
    func limit() async throws {
        try await WatchedServer.run { admin in
            let (files, folder) = try remote(admin)
            let open = try (0..<HTTPLimits.openFiles.value).map { _ in try files.open(folder + "/snapshot.0") }
            #expect(
                #expect(throws: DiskError.self) { try files.open(folder + "/snapshot.0") }?.message.contains("429")
                    == true)
            files.close(open[0])
            #expect(throws: DiskError.self) { try files.list(folder) }
            files.resume()
            _ = try files.open(folder + "/snapshot.0")
        }
    }

    @Test("The admin client reconnects after the server has closed its connection, and its open files stay readable")
    func reconnecting() async throws {
        try await WatchedServer.run { admin in
            let (files, folder) = try remote(admin)
            let file = try files.open(folder + "/snapshot.0")
            let others = try (0..<HTTPLimits.connections.value).map { _ in try RawClient(port: admin.port) }
            #expect(try admin.ask("/commands/ruok").status == 200)
            var read: [UInt8] = []
            #expect(try files.read(file, at: 0, count: 4, into: &read) == 4 && read == Array("ZKSN".utf8))
            withExtendedLifetime(others) {}
        }
    }

    @Test("An HTTP response is parsed wherever it is split, and a malformed or oversized one is refused")
    func answers() throws {
        let bytes = Array("HTTP/1.1 200 OK\r\nContent-Length: 3\r\nZeros: 7\r\n\r\nabc".utf8)
        for cut in 0...bytes.count {
            guard var answer = try AdminResponse(beginning: Array(bytes[..<cut])) else {
                #expect(cut < bytes.count - 3)
                continue
            }
            #expect(answer.isWhole == (cut == bytes.count))
            answer.append(bytes[cut...] + [0])
            #expect(answer.status == 200 && answer.number("zeros") == 7 && answer.body == Array("abc".utf8))
        }
        let long = "HTTP/1.1 200 " + String(repeating: "x", count: HTTPLimits.head.value)
        for text in ["imok", long, "HTTP/1.1 200 OK\r\nContent-Length: \(HTTPLimits.answer.value + 1)\r\n\r\n"] {
            #expect(throws: AdminResponse.Failure.self) { try AdminResponse(beginning: Array(text.utf8)) }
        }
    }
}
