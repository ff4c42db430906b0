import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave shell", .live, .runs(.conclave))
struct ShellToolTests {
    @Test("`shell` runs a single command from its arguments, and exits with that command's status")
    func shell() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(
                await tool.run("shell", "create", "/a", "x") == .init(status: 0, output: "", errors: "Created /a\n"))
            #expect(await tool.run("shell", "ls", "-s", "/a").output.hasPrefix("[]\ncZxid = "))
            #expect(await tool.run("shell", "get", "/nope").status == 1)
            #expect(await tool.run("shell", "foo").status == 127)
            let chroot = await tool.run("shell", "--server", server.connectString + "/a", "ls", "/")
            #expect(chroot.output == "[]\n")
        }
    }

    @Test("The shell's `config -w` succeeds when the connect string has a chroot")
    func chroot() async throws {
        try await withServer { server in
            _ = await ToolFixture(server: server.connectString).run("shell", "create", "/app")
            #expect(
                await ToolFixture(server: server.connectString + "/app").run("shell", "config", "-w", "-s").status == 0)
        }
    }
}
