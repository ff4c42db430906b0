import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveServer
import Foundation
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@testable import ConclaveCommandKit

@Suite("The tool and private data", .live, .runs(.conclave))
struct PrivateDataTests {
    private let login = "--auth=digest:shop:long-password"

    private func mode(of file: StartMark) throws -> Int? {
        try FileManager.default.attributesOfItem(atPath: file.path)[.posixPermissions] as? Int
    }

    @Test("The shell creates private nodes with credentials from --auth, and open nodes after addauth")
    func shell() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("shell", login, "create", "/private", "a").status == 0)
            #expect(await tool.run("shell", login, "get", "/private").output == "a\n")
            #expect(await tool.run("shell", "get", "/private").status == 1)

            let console = Console(output: MemorySink(), errors: MemorySink())
            let session = ShellSession(server: server.connectString, options: .init(), console: console) { _ in }
            try await session.connect()
            for line in ["addauth digest shop:long-password", "create /open b"] {
                #expect(await session.execute(line: line) == .status(0))
            }
            await session.close()
            #expect(await tool.run("shell", "get", "/open").output == "b\n")
        }
    }

    @Test("Every command that takes an ACL refuses a password in place of its hash, and does not print the password")
    func passwordInACL() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            _ = await tool.run("shell", "create", "/a")
            // The second password has the form of a SHA-256 hash.
            for password in ["long-password", Base64.encode([UInt8](repeating: 7, count: 32))] {
                let (acl, login) = ("world:anyone:r,digest:shop:\(password):cdrwa", "--auth=digest:shop:" + password)
                for words in [
                    ["acl", "set", "/a", acl], ["acl", "set", "-R", "/a", acl], ["shell", "setAcl", "/a", acl],
                    ["shell", "create", "/b", "", acl], ["config", "set", "/b", "1", "--default-acl", acl],
                ] {
                    let result = await tool.run([words[0], login] + words.dropFirst())
                    #expect(result.status != 0 && result.errors.contains("USER:HASH"), "\(words)")
                    #expect(!result.errors.contains(password) && !HistoryFile.isSafe(words.joined(separator: " ")))
                }
            }
            #expect(await tool.run("shell", "getAcl", "/a").output == "'world,'anyone\n: cdrwa\n")
        }
    }

    @Test("An ACL may have the digest id of any algorithm", arguments: DigestAlgorithm.allCases)
    func hashes(_ algorithm: DigestAlgorithm) throws {
        let id = DigestIdentity.make(credential: Array("shop:pass:word".utf8), algorithm)
        #expect(try ACLText.parse("digest:\(id):r") == [ACL(.read, for: Identity(scheme: "digest", id: id))])
    }

    @Test(
        "A digest id that can match no client is refused",
        arguments: [
            "shop:x:r", "shop::r", "shop:r", "shop:password", "shop:pass,word:r", "shop:pass:word:r", "shop:aGFzaA==:r",
            "shop:fyVmFCwVbTJYrznoSu1koqYEYF0:r", "fyVmFCwVbTJYrznoSu1koqYEYF0=:r",
        ])
    func noHash(_ rest: String) {
        #expect(throws: ShellError(DigestIdentity.requirement)) { try ACLText.parse("digest:" + rest) }
    }

    @Test("--output creates a private file for a private value, and keeps the mode that the user has given a file")
    func output() async throws {
        try await withServer { server in
            let (tool, file) = (ToolFixture(server: server.connectString), StartMark())
            defer { file.remove() }
            _ = await tool.run("config", "set", "/c", "secret", login)
            #expect(await tool.run("config", "get", "/c", "--output", file.path, login).status == 0)
            #expect(try mode(of: file) == 0o600)
            try FileManager.default.setAttributes([.posixPermissions: 0o640], ofItemAtPath: file.path)
            #expect(await tool.run("config", "get", "/c", "--output", file.path, login).status == 0)
            #expect(try mode(of: file) == 0o640)
        }
    }

    @Test("`config watch --output` creates an ordinary file for a public value, and restricts it for a private one")
    func restrictedLater() async throws {
        try await withServer { server in
            let (tool, host) = (ToolFixture(server: server.connectString), ToolFixture(server: server.connectString))
            let (file, ordinary) = (StartMark(), StartMark())
            defer { for mark in [file, ordinary] { mark.remove() } }
            close(open(ordinary.path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o666))
            _ = await tool.run("config", "set", "/c", "public")
            let watching = Task { await host.run("config", "watch", "/c", "--output", file.path, "-n", "2", login) }
            try await file.wait()
            #expect(try mode(of: file) == mode(of: ordinary))
            _ = await tool.run("acl", "set", "/c", "auth::cdrwa", login)
            _ = await tool.run("config", "set", "/c", "secret", login)
            #expect(await watching.value.status == 0)
            #expect(try mode(of: file) == 0o600)
        }
    }
}
