import ConclaveCore
import ConclaveTree
import Foundation
import TestLanes
import Testing

@testable import ConclaveAdmin

@Suite(.aside) struct SessionDescriberTests {
    private static let uuid = "00000000-0000-0000-0000-000000000000"
    private static let marked = "_c_c0c1a700-0000-0000-0000-000000000000"

    /// Builds a tree from nodes that are separated by spaces. `2/l/lock-#7=anna` is an ephemeral node of session 2 with
    /// the sequence number 7 and the data `anna`. A plus in the data stands for a space.
    private func view(_ nodes: String, firstZxid: Int64 = 1) -> AuthorizedTreeView {
        var (tree, zxid) = (DataTree(), Zxid.zero)
        tree.beginLoading()
        for (index, node) in nodes.split(separator: " ").enumerated() {
            let sides = node.drop { $0 != "/" }.split(separator: "=")
            let parts = sides[0].split(separator: "#")
            let number = parts.dropFirst().map { String(repeating: "0", count: 10 - $0.count) + $0 }.joined()
            let path = Array((parts[0] + number).utf8)
            let data = Array(String(sides.dropFirst().joined()).replacing("+", with: " ").utf8)
            zxid = Zxid(rawValue: firstZxid + Int64(index))
            let stat = StoredStat(
                czxid: zxid, mzxid: zxid, ctime: 0, mtime: 0, version: 0, childCreates: 0, aversion: 0,
                owner: Int64(node.prefix { $0 != "/" }) ?? 0, pzxid: zxid)
            let isPlaced = tree.loadNode(path: path.span, data: data.span, aclKey: -1, stat: stat)
            #expect(isPlaced)
        }
        _ = tree.finishLoading(zxid: zxid, digest: nil)
        return AuthorizedTreeView(tree, identities: [])
    }

    /// Returns the session's name, the role of each listed node or `owns`, and `more` if nodes were left out.
    private func describe(
        _ number: Int, _ view: AuthorizedTreeView, _ describer: inout SessionDescriber
    ) throws -> String {
        let session = SessionID(rawValue: Int64(number))
        let nodes = view.tree.ephemerals(of: session, limit: 100).map { (path: view.tree.path(of: $0), node: $0) }
        let row = SessionRow(
            id: session, timeoutMilliseconds: nil, server: nil, isHere: false, contact: nil, identities: nil,
            nodes: nodes.sorted { $0.path < $1.path })
        describer.begin(row, view)
        #expect((0..<200).count { _ in describer.advance(view) } == nodes.count + 1)
        let text = try #require(describer.sessions.last).text
        let object = try #require(JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
        var words = try #require(object["owned"] as? [[String: Any]]).map { $0["role"] as? String ?? "owns" }
        if let name = object["name"] as? String { words.insert(name, at: 0) }
        if object["ownsMore"] as? Bool == true { words.append("more") }
        return words.joined(separator: " ")
    }

    private func describe(_ sessions: some Sequence<Int>, in nodes: String) throws -> String {
        var describer = SessionDescriber(nodeLimit: 2)
        let view = view(nodes)
        return try sessions.map { try describe($0, view, &describer) }.joined(separator: ", ")
    }

    private static let layouts: [(nodes: String, expected: String)] = [
        ("/l 1/l/z-lock-#1=a 2/l/a__lock__#2=b", "a holds, b waits"),
        ("/l 1/l/lock=a", "a holds"),
        ("/l 1/l/__READ__#1 2/l/__rlock__#2 3/l/__WRIT__#3 4/l/__READ__#4", "holds, holds, waits, waits"),
        ("/l /l/_c_\(uuid)-held-9ms 1/l/lock-#2", "waits"),
        ("/l 1/l/_c_\(uuid)-lock-#1 /l/_c_\(uuid)-held-9ms 2/l/lock-#3", "holds, waits"),
        ("/e 1/e/latch-#5=a 2/e/latch-#4=b 2/e/_o_-offer=x", "a standsBy, b holds owns"),
        ("/e 1/e/\(marked)-web-3:7-latch-#1 2/e/\(marked)-web-4:7-latch-#2=b", "web-3:7 holds, b standsBy"),
        ("/e 1/e/\(marked)-latch-#1 2/e/_c_\(uuid)-other-latch-#2", "holds, standsBy"),
        ("/e=election 1/e/lock-#1 2/e/lock-#2", "holds, standsBy"),
        ("/s /s/leases /s/locks 1/s/leases/lease-#1=a 2/s/locks/lock-#2=b 3/s/stray", "a holds, b waits, owns"),
        ("/s /s/leases /s/locks 1/s/leases/lease-#0 2/s/locks/lock-#1 2/s/leases/lease-#1", "holds, waits waits"),
        ("/s /s-__lock__ 1/s/ab=a 2/s/cd=b 3/s-__lock__/a__lock__#2=c", "a holds, b holds, c waits"),
        ("/j /j/state /j/schedulers 1/j/schedulers/lock-#0 2/j/schedulers/lock-#1", "holds, standsBy"),
        ("/o /o/runners 1/o/runners/lock-#0 2/o/runners/lock-#1", "holds, waits"),
        ("/w /w/slots /w/queue 1/w/slots/0_\(uuid)=a 2/w/queue/lock-#0=b", "a holds, b waits"),
        (
            "/a /a/inboxes /a/participants /a/participants/p 1/a/participants/p/lock-#0 2/a/participants/p/lock-#1",
            "holds, standsBy"
        ),
        (
            "/p /p/assigner /p/members /p/shares /p/shares/x 1/p/assigner/latch-#0 2/p/assigner/latch-#1 "
                + "2/p/shares/x/lock-#0 1/p/shares/x/lock-#1 3/p/members/c",
            "holds waits, holds standsBy, c owns"
        ),
        (
            "/q /q-state /q-state/claims /q-state/takers 1/q-state/claims/qn-#1=7+a 2/q-state/takers/lock-#1=b",
            "a holds, b waits"
        ),
        ("/g 1/g/member=payload 2/g/0__party__=b", "owns, b owns"),
        ("/l 1/l/lock-#1=__REVOKE__ 2/l/lock-#2=\0\u{1}", "holds, waits"),
        ("1/a /b /c /d 1/b/lock 1/c/lock 1/d/lock-#0 1/d/lock-#1", "holds holds waits owns more"),
    ]

    @Test("A session's name and its roles in recipes are derived from its ephemeral nodes", arguments: layouts)
    func roles(nodes: String, expected: String) throws {
        #expect(try describe(1...expected.split(separator: ",").count, in: nodes) == expected)
    }

    @Test(
        "Beyond the limit of examined nodes, a role is shown only if it is certain",
        arguments: [
            ("lock-", 0, "holds, waits"), ("lock-", 1, "holds, waits"), ("leases/lease-", 1, "holds, holds"),
            ("__READ__", 0, "holds, holds"), ("__READ__", 1, "holds, owns"),
        ])
    func manyContenders(prefix: String, excess: Int, expected: String) throws {
        let count = HTTPLimits.contenders.value + excess
        let parents = prefix.contains("/") ? "/r /r/leases" : "/r"
        let contenders = (1...count).map { " \($0)/r/\(prefix)#\($0)" }.joined()
        #expect(try describe([1, count], in: parents + contenders) == expected)
    }

    @Test("A session name beyond the length limit is truncated with an ellipsis", arguments: [("", ""), ("x", "…")])
    func longName(excess: String, ending: String) throws {
        let name = String(repeating: "é", count: SessionDescriber.nameLimit)
        #expect(try describe([1], in: "/l 1/l/lock=\(name)\(excess)") == "\(name)\(ending) holds")
    }

    @Test("A lock that changes hands during a request is not shown with two holders")
    func changingHands() throws {
        var describer = SessionDescriber(nodeLimit: 2)
        #expect(try describe(1, view("/l 1/l/lock-#1 2/l/lock-#2"), &describer) == "holds")
        #expect(try describe(2, view("/l /filler 2/l/lock-#2"), &describer) == "waits")
        #expect(try describe(3, view("/l 3/l/lock-#3", firstZxid: 10), &describer) == "")
    }
}
