import ConclaveCore
import ConclaveTree
import ConclaveWire
import Foundation
import TestFixtures
import TestLanes
import Testing

@testable import ConclaveAdmin
@testable import ConclaveServer

@Suite(.live) struct ConsoleTests {
    private let anna = WatchedServer.anna

    /// A client of Anna's that has made nodes. Those with a number at the end are ephemeral.
    private func make(_ nodes: [(path: String, data: String, acl: [ACL])], _ admin: WatchedServer) throws -> RawClient {
        let client = try RawClient.connected(port: admin.server.port)
        try client.perform(.auth(scheme: "digest", credential: Array("anna:secret".utf8)))
        for (path, data, acl) in nodes {
            let request = CreateRequest(
                operation: .create, path: NodePath(path), data: Array(data.utf8), acl: acl,
                flags: path.last?.isNumber == true ? 1 : 0, timeToLiveMilliseconds: 0)
            #expect(try client.perform(.create(request)).header.error == .ok)
        }
        return client
    }

    @Test(
        "The console page inlines every CSS and script file, and its content security policy has their hash",
        arguments: [("css", "style"), ("js", "script")])
    func page(ending: String, tag: String) throws {
        let folder = URL(
            filePath: "../../../../Sources/Server/CConclaveConsole/Page", relativeTo: URL(filePath: #filePath)
        ).path
        let (page, policy) = (String(bytes: ConsolePage.response.body), ConsolePage.response.policy)
        let element = page.components(separatedBy: "<" + tag)[1].components(separatedBy: "</" + tag)[0]
        let content = String(element.drop { $0 != ">" }.dropFirst())
        for name in try FileManager.default.contentsOfDirectory(atPath: folder) where name.hasSuffix("." + ending) {
            let lines = try String(contentsOfFile: folder + "/" + name, encoding: .utf8).components(separatedBy: "\n")
            #expect(content.contains(lines.filter { !$0.hasPrefix("import ") }.joined(separator: "\n")), "\(name)")
        }
        #expect(!page.contains("\"console." + ending))
        #expect(policy.contains("\(tag)-src 'sha256-\(Base64.encode(SHA2.hash256(Array(content.utf8))))'"))
    }

    @Test("No console view or admin command reveals a name, data or a hash that ACLs hide from the caller")
    func accessLists() async throws {
        try await WatchedServer.run { admin in
            let client = try make(
                [
                    ("/closed", "treasure", .creatorOnly), ("/closed/hidden", "", .open),
                    ("/closed/hidden/lock-0000000000", "", .open), ("/open", "", .readOnly + .creatorOnly),
                    ("/open/lock-0000000000", "", .open), ("/open/lock-0000000001", "treasure", .creatorOnly),
                ], admin)
            try client.perform(.exists(path: "/closed/hidden/absent", watch: true))
            let (data, hash) = (
                Base64.encode(Array("treasure".utf8)), DigestIdentity.make(credential: Array("anna:secret".utf8), .sha1)
            )
            let secrets = [
                "/console/node": [data], "/console/node?path=/closed": [data, "hidden"],
                "/console/node?path=/open": [data, hash], "/console/recipes": [data, "hidden"],
                "/console/recipes?path=/closed/hidden": ["lock-"], "/console/sessions": ["hidden", "lock-0000000001"],
                "/commands/dump": ["hidden", "lock-0000000001"], "/commands/wchp": ["hidden"],
                "/commands/wchc": ["hidden"], "/console/data?path=/closed": ["treasure"],
                "/console/node?sort=name&scope=subtree": [data, "hidden"],
                "/console/node?sort=size&path=/hid": ["hidden"],
                "/console/sessions?sort=id": [data, "hidden"], "/console/sessions?sort=id&find=treas": ["0x"],
                "/console/sessions?id=\(client.session.session)": ["absent"],
            ]
            for (target, words) in secrets {
                for proof in [nil, "digest anna:wrong", anna, WatchedServer.superUser] {
                    let text = try admin.ask(target, as: proof).text
                    let isEntitled = proof == anna || proof == WatchedServer.superUser
                    #expect(words.filter { text.contains($0) } == (isEntitled ? words : []), "\(target)")
                }
            }
            // The place at which a page begins leads to no other node's children.
            for slot in -1...12 { #expect(try !admin.ask("/console/node?from=\(slot)").text.contains("hidden")) }
            withExtendedLifetime(client) {}
        }
    }

    @Test("With authentication enforced, the console needs a login even for open nodes, but ruok does not")
    func enforced() async throws {
        try await WatchedServer.run("conclave.users=USERS\nsessionRequireClientSASLAuth=true") { admin in
            let proofs = [nil, anna, WatchedServer.superUser, "sasl anna:wrong", "sasl nobody:", "sasl anna:secret"]
            for target in [
                "console/node", "console/sessions", "console/recipes", "commands/dump", "commands/wchc",
                "console/data", "console/create?path=/a",
            ] {
                let statuses = try proofs.map {
                    try admin.ask("/" + target, as: $0, body: target.contains("?") ? [] : nil).status
                }
                #expect(statuses == [401, 401, 401, 401, 401, 200], "\(target)")
            }
            #expect(try admin.ask("/commands/ruok").status == 200)
        }
    }

    @Test("A console write needs a login, permission and the current version, is audited and leaves no session")
    func writes() async throws {
        try await WatchedServer.run("audit.enable=true") { admin in
            let client = try make([("/a", "", .creatorOnly)], admin)
            let most = [UInt8](repeating: 7, count: HTTPLimits.data.value)
            let tries = [(nil, [1]), ("digest bob:x", [1]), (anna, most + [7]), (anna, most), (anna, [1])]
            let statuses = try tries.map { try admin.ask("/console/set?path=/a&version=0", as: $0, body: $1).status }
            #expect(statuses == [401, 403, 413, 200, 409])
            #expect(try client.data(at: "/a") == most)
            #expect(try admin.ask("/console/create?path=/a/b", as: anna, body: []).status == 200)
            #expect(try admin.ask("/console/node?path=/a/b").status == 403)
            #expect(try admin.metrics("global_sessions", "num_alive_connections") == [1, 1])
            withExtendedLifetime(client) {}
            await admin.server.stop()
            let audit = try String(contentsOfFile: admin.folder + "/audit.log", encoding: .utf8)
            #expect(audit.contains("user=bob,127.0.0.1\tip=127.0.0.1\toperation=setData\tznode=/a\tresult=failure"))
        }
    }

    @Test("Only the super user can find a session by its identity, and the connection list shows no identities")
    func identities() async throws {
        try await WatchedServer.run { admin in
            let client = try make([], admin)
            let found = try [nil, anna, WatchedServer.superUser].map {
                try admin.ask("/console/sessions?sort=id&find=anna", as: $0).object["matches"] as? Int
            }
            #expect(found == [0, 0, 1])
            let list = try admin.ask("/console/connections").body
            #expect(list.contains("sid=\(client.session.session)") && !list.contains("anna"))
        }
    }

    @Test("Only the super user can end a session from the console, and failed attempts are audited too")
    func endSession() async throws {
        try await WatchedServer.run("audit.enable=true") { admin in
            let client = try make([("/held-1", "", .open)], admin)
            let id = client.session.session
            let statuses = try [nil, anna, "digest super:guess", WatchedServer.superUser, WatchedServer.superUser].map {
                try admin.ask("/console/end-session?id=\(id)", as: $0, body: []).status
            }
            #expect(statuses == [401, 403, 403, 200, 404])
            #expect(try client.isClosedWithoutAnswer())
            #expect(try admin.metrics("global_sessions", "ephemerals_count") == [0, 0])
            await admin.server.stop()
            let audit = try String(contentsOfFile: admin.folder + "/audit.log", encoding: .utf8)
            for (user, result) in [("anna", "failure"), ("super", "success")] {
                let line =
                    "session=\(id)\tuser=\(user),127.0.0.1\tip=127.0.0.1\toperation=closeSession\tresult=\(result)"
                #expect(audit.contains(line))
            }
        }
    }

    @Test(
        "The console refuses writes with conclave.console=read, and answers 404 with conclave.console=off",
        arguments: [("read", [200, 403]), ("off", [404, 404])])
    func modes(mode: String, statuses: [Int]) async throws {
        try await WatchedServer.run("conclave.console=" + mode) { admin in
            let answers = try [admin.ask("/console/node"), admin.ask("/console/create?path=/a", as: anna, body: [])]
            #expect(answers.map(\.status) == statuses)
            let ending = try admin.ask("/console/end-session?id=1", as: WatchedServer.superUser, body: [])
            #expect(ending.status == statuses[1])
        }
    }
}
