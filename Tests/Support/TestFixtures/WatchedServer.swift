import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestLanes
import Testing

/// A server with an admin port, and helpers that send requests to that port.
package struct WatchedServer {
    package struct Answer {
        package let status: Int
        package let text: String

        package var body: String { text.components(separatedBy: "\r\n\r\n").last ?? "" }
        package var object: [String: Any] {
            (try? JSONSerialization.jsonObject(with: Data(body.utf8))) as? [String: Any] ?? [:]
        }
    }

    package static let superUser = "digest super:test"
    package static let anna = "digest anna:secret"

    package let server: ZooKeeperServer
    package let port: Int
    package let folder: String

    /// - Parameter lines: extra lines for the configuration file. `USERS` stands for the path of a file with the user
    ///   `anna`.
    package static func run(_ lines: String = "", _ body: (WatchedServer) async throws -> Void) async throws {
        let folder = try TemporaryDirectory(prefix: "conclave-admin")
        defer { folder.remove() }
        try PrivateFile.write("anna:secret\n", to: folder.path + "/users")
        let text = """
            dataDir=\(folder.path)
            clientPort=\(try UnsharedPort.unused())
            admin.serverPort=0
            DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=
            \(lines.replacing("USERS", with: folder.path + "/users"))
            """
        let server = try await ZooKeeperServer.start(
            ServerConfiguration.parse(text: text, file: "zoo.cfg").configuration)
        do {
            try await body(WatchedServer(server: server, port: try #require(server.adminPort), folder: folder.path))
        } catch {
            Issue.record(error)
        }
        await server.stop()
    }

    /// Sends a `GET` request, or a `POST` request if there is a body.
    package func ask(_ target: String, as proof: String? = nil, body: [UInt8]? = nil) throws -> Answer {
        var head = "\(body == nil ? "GET" : "POST") \(target) HTTP/1.0\r\nX-Conclave: console\r\n"
        if let proof { head += "Authorization: \(proof)\r\n" }
        return try send(head + "Content-Length: \(body?.count ?? 0)\r\n\r\n", body ?? [])
    }

    package func send(_ head: String, _ body: [UInt8] = []) throws -> Answer {
        let client = try RawClient(port: port)
        try client.send(Array(head.utf8) + body)
        let text = try client.text()
        return Answer(status: Int(text.dropFirst(9).prefix(3)) ?? 0, text: text)
    }

    package func metrics(_ names: String...) throws -> [Int?] {
        let all = try ask("/commands/monitor").object
        return names.map { all[$0] as? Int }
    }
}
