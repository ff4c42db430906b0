import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveMirror
import ConclaveServer
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

/// A server with a user's client and a mirror's.
private struct Site {
    let server: ZooKeeperServer
    let user: ZooKeeperClient
    let link: EnsembleClient

    static func with(_ body: (Site) async throws -> Void) async throws {
        try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { user in
                let link = try EnsembleClient(connectingTo: server.connectString)
                try await body(Site(server: server, user: user, link: link))
                await link.close()
            }
        }
    }

    func cut() async throws {
        await server.cutClients()
        try await until { (try? await user.sync()) != nil }
    }

    func contents(_ path: String) async throws -> String {
        var text = "\(try await user.data(at: path).data as Any)"
        for name in try await user.children(of: path).names.sorted() {
            text += " \(name)(\(try await contents(path + "/" + name)))"
        }
        return text
    }
}

extension SubtreeMirror {
    fileprivate init(_ from: any SessionSource, _ to: any SessionSource) {
        self.init(from: from, to: to, MirrorSettings(into: "/m", roots: ["/a"], access: .init(hasIdentity: false))) {
            _ in
        }
    }

    @discardableResult
    fileprivate mutating func settle() async throws -> MirrorStatus? {
        for _ in 0..<10 {
            do { return try await round() } catch let error as Interruption where error.isTransient { continue }
        }
        return try await round()
    }
}

@Suite("conclave mirror", .live)
struct MirrorToolTests {
    private func withSites(_ body: (Site, Site) async throws -> Void) async throws {
        try await Site.with { east in
            try await east.user.create("/a")
            try await Site.with { west in try await body(east, west) }
        }
    }

    private func once(_ east: Site, _ west: Site, _ words: String...) async -> ToolFixture.Result {
        await ToolFixture(server: west.server.connectString).run(
            ["mirror", "--once", "--from", east.server.connectString] + words)
    }

    @Test("A mirror's copy equals the source after every round, despite lost connections and expired sessions")
    func cutLinks() async throws {
        try await withSites { east, west in
            var (mirror, random) = (SubtreeMirror(east.link, west.link), SeededRandom(seed: 1))
            for round in 0..<16 {
                let site = round % 8 < 4 ? east : west
                if round % 4 == 1 { try await site.cut() }
                if round % 8 == 3 || round == 7 { _ = await site.server.expire(site.link.session.sessionID) }
                var last = Zxid.zero
                for _ in 0..<3 {
                    let parent = "/a/\(random.next() % 3)"
                    if random.next() % 3 == 0, try await east.user.exists(parent) != nil {
                        try await east.user.deleteSubtree(parent)
                    }
                    let path = "\(parent)/\(random.next() % 3)"
                    try await east.user.ensurePath(path)
                    last = try await east.user.setData(at: path, to: round % 5 == 0 ? nil : [UInt8(round)]).mzxid
                }
                let through = try #require(try await mirror.settle()?.through)
                #expect(try await west.contents("/m/copy/a") == east.contents("/a"), "round \(round)")
                #expect(Int64(through.dropFirst(2), radix: 16) ?? 0 >= last.rawValue)
            }
        }
    }

    @Test(
        "A mirror rereads nodes that change during a round, and reports an inexact copy if they keep changing",
        arguments: [3, 100])
    func exact(writes: Int) async throws {
        try await withSites { east, west in
            try await east.user.transaction([.create("/a/x", []), .create("/a/y", [])])
            var mirror = SubtreeMirror(east.link, west.link)
            let meddler: @Sendable (String) async -> Void = { step in
                guard step.hasPrefix("answer"), step.hasSuffix(" /a/x") else { return }
                await ClientStep.$observer.withValue(nil) {
                    guard let version = try? await east.user.exists("/a/y")?.version, version < writes else { return }
                    _ = try? await east.user.transaction(["/a/x", "/a/y"].map { .setData($0, [UInt8(version)]) })
                    try? await east.link.session.sync()
                }
            }
            let status = try await ClientStep.$observer.withValue(meddler) { try await mirror.round() }
            #expect(status?.exact == (writes == 3))
            if writes > 3 { try await mirror.settle() }
            #expect(try await west.contents("/m/copy/a") == east.contents("/a"))
        }
    }

    @Test("After a reconnection between two rounds, a mirror finds an ACL change for which it got no event")
    func unnoticedCut() async throws {
        try await withSites { east, west in
            try await east.user.create("/a/x")
            var mirror = SubtreeMirror(east.link, west.link)
            #expect(try await mirror.settle()?.leftOut == 0)
            try await east.user.setACL(of: "/a/x", to: .readOnly)
            try await east.cut()
            try await until { (try? await east.link.session.sync()) != nil }
            #expect(try await mirror.settle()?.leftOut == 1)
            #expect(try await west.user.exists("/m/copy/a/x") == nil)
        }
    }

    @Test("A second mirror stands by, and the first mirror writes nothing after the second has taken over")
    func twoMirrors() async throws {
        try await withSites { east, west in
            var (first, second) = (SubtreeMirror(east.link, west.link), SubtreeMirror(east.user, west.user))
            try await first.settle()
            #expect(try await second.settle() == nil)
            try await west.user.delete("/m/writer")
            #expect(try await second.settle() != nil)
            try await east.user.create("/a/new")
            #expect(try await first.settle() == nil)
            #expect(try await west.user.exists("/m/copy/a/new") == nil)
        }
    }

    @Test("`mirror` never writes to a node that is not a mirror, and replaces another source's copy only with --adopt")
    func guards() async throws {
        try await withSites { east, west in
            try await east.user.ensurePath("/b")
            try await west.user.ensurePath("/own/copy/mine")
            #expect(await once(east, west, "/own", "/a", "--adopt").errors.contains("/own exists and is not a mirror"))
            #expect(try await west.user.descendantCount(of: "/own") == 2)
            #expect(await once(east, west, "/m", "/a").status == 0)
            #expect(await once(east, west, "/m", "/b").errors.contains("/a would be removed"))
            #expect(await once(west, west, "/m", "/a").errors.contains("no such node"))
            try await west.user.create("/a")
            #expect(await once(west, west, "/m", "/a").errors.contains("created at another time"))
            #expect(try await west.user.children(of: "/m/copy").names == ["a"])
            #expect(await once(east, west, "/m", "/b", "--adopt").status == 0)
            #expect(try await west.user.children(of: "/m/copy").names == ["b"])
            #expect(await once(west, west, "/self", "/").errors.contains("/self is left out: it is a mirror"))
        }
    }

    @Test("A mirror follows the deletion and re-creation of its root, also across a lost connection and a restart")
    func rootGoesAndComes() async throws {
        try await withSites { east, west in
            var mirror = SubtreeMirror(east.link, west.link)
            try await mirror.settle()
            try await east.user.transaction([.delete("/a"), .create("/a", [1]), .create("/a/x", [2])])
            try await mirror.settle()
            #expect(try await west.contents("/m/copy/a") == east.contents("/a"))
            try await east.user.deleteSubtree("/a")
            try await east.cut()
            try await mirror.settle()
            #expect(try await west.user.children(of: "/m/copy").names == [])
            await west.link.close()
            #expect(await once(east, west, "/m", "/a").errors == "")
            try await east.user.create("/a", [3])
            #expect(await once(east, west, "/m", "/a").errors == "")
            #expect(try await west.user.data(at: "/m/copy/a").bytes == [3])
        }
    }

    @Test("A root deleted while no mirror ran is removed from the copy only if another root identifies the source")
    func rootGoesUnseen() async throws {
        try await withSites { east, west in
            try await east.user.create("/b")
            #expect(await once(east, west, "/both", "/a", "/b").status == 0)
            #expect(await once(east, west, "/one", "/b").status == 0)
            try await east.user.delete("/b")
            #expect(await once(east, west, "/both", "/a", "/b").errors.contains("/b was deleted at the source"))
            #expect(try await west.user.children(of: "/both/copy").names == ["a"])
            #expect(await once(east, west, "/one", "/b", "--adopt").errors.contains("no such node"))
            #expect(try await west.user.children(of: "/one/copy").names == ["b"])
            #expect(await once(east, west, "/both", "/a", "/b", "/typo").errors.contains("/typo cannot be mirrored"))
            #expect(await once(east, west, "/new", "/typo").status == 1)
            #expect(try await west.user.exists("/new") == nil)
        }
    }

    @Test("Wrong source credentials delete nothing from the copy, but a narrowed ACL deletes the node with a warning")
    func wrongPassword() async throws {
        try await withSites { east, west in
            for site in [east, west] { try await site.user.authenticate(.digest(user: "ann", password: "p")) }
            for path in ["/a/x", "/a/y"] { try await east.user.create(path, [1], acl: .creatorOnly) }
            func run(_ words: String...) async -> ToolFixture.Result {
                await ToolFixture(server: west.server.connectString).run(
                    ["mirror", "--once", "--from", east.server.connectString, "/m", "/a"] + words)
            }
            let (ann, own, next) = ("--from-auth=digest:ann:p", "--auth=digest:mirror:q", "--auth=digest:mirror:r")
            #expect(await run(own, ann).errors == "")
            for result in [await run(own, "--from-auth=digest:ann:typo"), await run(own)] {
                #expect(result.status == 1 && result.errors.contains("/m has /a/x and 1 more"))
                #expect(try await west.user.children(of: "/m/copy/a").names.count == 2)
            }
            #expect(
                await #expect(throws: ZooKeeperError.self) { try await west.user.data(at: "/m/fingerprint") }?.code
                    == .noAuth)
            // The mirror's own password changes by one run with both.
            #expect(await run(next, ann).errors.contains("only the identity that made a copy"))
            #expect(await run(own, next, ann).errors == "")
            try await east.user.setACL(of: "/a/x", to: [ACL(.all, for: .init(scheme: "ip", id: "192.0.2.1"))])
            let narrowed = await run(next, ann)
            #expect(narrowed.status == 0 && narrowed.errors.contains("deleted from the copy: /a/x"))
            #expect(await run(next, "--adopt").status == 0)
            #expect(try await west.user.children(of: "/m/copy/a").names == [])
        }
    }

    @Test("`mirror` skips the servers' own /zookeeper node, but copies a node of that name below a chroot")
    func chroot() async throws {
        try await withSites { east, west in
            try await east.user.ensurePath("/a/zookeeper/x")
            let tool = ToolFixture(server: west.server.connectString)
            for (into, root) in [("/m", "/"), ("/n", "/zookeeper")] {
                #expect(
                    await tool.run("mirror", into, root, "--once", "--from", east.server.connectString + "/a").errors
                        == "")
                #expect(try await west.user.exists(into + "/copy/zookeeper/x") != nil)
            }
            #expect(await once(east, west, "/o", "/zookeeper").errors.contains("belongs to the servers"))
            #expect(await once(east, west, "/o", "/").status == 0)
            #expect(try await west.user.children(of: "/o/copy").names == ["a"])
        }
    }

    @Test("Nested mirrors are refused, and a mirror warns about a node that another client created in its copy")
    func nested() async throws {
        try await withSites { east, west in
            #expect(await once(east, west, "/m", "/a").status == 0)
            #expect(await once(east, west, "/m/copy/a/inner", "/a").errors.contains("inside the mirror /m"))
            let hidden = await once(east, west, "/inner", "/a", "--server", west.server.connectString + "/m/copy/a")
            #expect(hidden.errors.contains("inside the mirror /m"))
            #expect(try await west.user.children(of: "/m/copy/a").names == [])
            try await west.user.create("/m/copy/inner", west.user.data(at: "/m").bytes)
            #expect(await once(east, west, "/m", "/a").errors.contains("/m/copy/inner is another mirror"))
            try await west.user.delete("/m/copy/inner")

            var settings = MirrorSettings(into: "/m", roots: ["/a"], access: .init(hasIdentity: false))
            settings.compareEvery = .zero
            let warnings = MemorySink()
            var mirror = SubtreeMirror(from: east.link, to: west.link, settings) { warnings.write($0) }
            try await mirror.settle()
            try await west.user.create("/m/copy/mine")
            try await mirror.settle()
            #expect(warnings.text.hasPrefix("another client has created /mine in the copy"))
        }
    }

    @Test("A mirror's copy is read-only, and readable only by the clients that may read the source")
    func permissions() async throws {
        try await withSites { east, west in
            try await east.user.authenticate(.digest(user: "ann", password: "p"))
            try await east.user.create(
                "/a/secret", [1], acl: .creatorOnly + [ACL(.read, for: .init(scheme: "ip", id: "127.0.0.1"))])
            try await east.user.create("/a/open", [2], acl: .open)
            let (ann, own) = ("--from-auth=digest:ann:p", "--auth=digest:mirror:q")
            #expect(await once(east, west, "/m", "/a", ann).errors.contains("/a/secret is left out"))
            #expect(try await west.user.children(of: "/m/copy/a").names == ["open"])
            #expect(await once(east, west, "/m", "/a", ann, own).errors == "")
            #expect(try await west.user.data(at: "/m/copy/a/open").bytes == [2])
            for path in ["/m", "/m/copy/a/open"] {
                #expect(try await west.user.acl(of: path).acl.grantedToEverybody == .read)
            }
            try await east.user.setACL(of: "/a/open", to: .creatorOnly)
            #expect(await once(east, west, "/m", "/a", ann, own).errors == "")
            for path in ["/m/copy/a/secret", "/m/copy/a/open"] {
                #expect(
                    await #expect(throws: ZooKeeperError.self) { try await west.user.data(at: path) }?.code == .noAuth)
            }
            try await west.user.authenticate(.digest(user: "ann", password: "p"))
            #expect(try await west.user.data(at: "/m/copy/a/secret").bytes == [1])
            #expect(await once(east, west, "/n", "/a", "--auth=digest:ann:p").errors.contains("may not read it"))
        }
    }

    @Test("`mirror` copies a node at the size limit, skips a larger one, and fails if the total exceeds --max-size")
    func limits() async throws {
        try await withSites { east, west in
            // Path and reader count too.
            let most = MirrorSettings.nodeBytes - 34
            for (path, count) in [("/a/x", most), ("/a/y", most + 1), ("/a/z", 10_000)] {
                try await east.user.create(path, [UInt8](repeating: 1, count: count))
            }
            let tool = ToolFixture(server: west.server.connectString)
            #expect(await once(east, west, "/m", "/a", "--max-size", "1").errors.contains("more than 1 MiB"))
            #expect(await tool.run("mirror", "/m", "--status", "--max-lag", "1h").status == 1)
            #expect(await once(east, west, "/m", "/a").output.contains("left out: 1"))
            #expect(try await west.user.children(of: "/m/copy/a").names == ["x", "z"])
            #expect(await tool.run("mirror", "/m", "--status", "--max-lag", "1h").status == 0)
        }
    }

    @Test("A mirror plan writes nodes in zxid order, parents first and deletions last, and changes ACLs separately")
    func order() {
        func node(_ zxid: UInt8, _ reader: String = "ann") -> MirroredNode {
            MirroredNode(
                data: [zxid], readers: [Identity(scheme: "sasl", id: reader)], changed: Zxid(rawValue: Int64(zxid)))
        }
        func plan(_ wanted: [NodePath: MirroredNode], _ copy: [NodePath: MirroredNode]) -> MirrorPlan {
            MirrorPlan(
                Set(wanted.keys).union(copy.keys), wanted: wanted, copy: copy, base: "/c",
                access: .init(hasIdentity: true))
        }
        let found = plan(
            ["/": node(0), "/current": node(5, "bob"), "/v2": node(9), "/v2/x": node(4)],
            ["/": node(0), "/current": node(1), "/v1": node(1), "/v1/x": node(1)])
        #expect(found.batches.map { $0.map(\.path) } == [["/c/v2", "/c/v2/x", "/c/current", "/c/v1/x", "/c/v1"]])
        #expect(found.narrowing.map(\.acl) == [.creatorOnly] && found.widening.map(\.acl.last?.identity.id) == ["bob"])
        for more in 0...1 {
            let many = (0..<MirrorPlan.batchOperations + more).map { (NodePath("/\($0)"), node(1)) }
            #expect(plan(Dictionary(uniqueKeysWithValues: many), [:]).isOneStep == (more == 0))
        }
    }
}
