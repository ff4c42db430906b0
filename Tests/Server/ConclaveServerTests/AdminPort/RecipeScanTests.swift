import ConclaveCore
import ConclaveTree
import RecipeLayouts
import TestLanes
import Testing

@testable import ConclaveAdmin

@Suite(.aside) struct RecipeScanTests {
    /// A node a second. `#7` stands for a sequence number, and `*` in front makes a node ephemeral.
    private func tree(_ nodes: [String]) -> DataTree {
        var tree = DataTree()
        tree.beginLoading()
        for (index, node) in nodes.enumerated() {
            let parts = node.drop { $0 == "*" }.split(separator: "#")
            let number = parts.dropFirst().map { String(repeating: "0", count: 10 - $0.count) + $0 }.joined()
            let (path, zxid) = (Array((parts[0] + number).utf8), Zxid(rawValue: Int64(index + 1)))
            let stat = StoredStat(
                czxid: zxid, mzxid: zxid, ctime: Int64(index) * 1_000, mtime: 0, version: 0, childCreates: 0,
                aversion: 0,
                owner: node.hasPrefix("*") ? 1 : 0, pzxid: zxid)
            let isPlaced = tree.loadNode(path: path.span, data: nil, aclKey: -1, stat: stat)
            #expect(isPlaced)
        }
        _ = tree.finishLoading(zxid: .zero, digest: nil)
        return tree
    }

    private func survey(_ tree: DataTree) -> (result: RecipeScan, slices: Int) {
        var (survey, slices) = (RecipeScan(), 1)
        while !survey.advance(in: tree, at: WallTime(milliseconds: 10_000)) { slices += 1 }
        return (survey, slices)
    }

    private func page(_ tree: DataTree, _ survey: RecipeScan, search: String = "") -> JSONObject {
        let filter = RecipeFilter(text: Array(search.utf8))
        var page = RecipePage(.list(filter, from: .root), survey, begun: .zero, mayChange: false)
        let view = AuthorizedTreeView(tree, identities: [])
        while true { if let answer = page.advance(view, at: WallTime(milliseconds: 10_000)) { return answer } }
    }

    @Test(
        "The recipe scan derives holders, waiters and the longest wait from each recipe's node layout",
        arguments: [
            ("/l */l/b-lock-#1 */l/a__lock__#2 /l/kept-#0", "lock 1 1 8000"),
            ("/l */l/__READ__#1 */l/__rlock__#2 */l/__WRIT__#3 */l/__READ__#4", "lock 2 2 7000"),
            ("/l */l/lock", "lock 1 0 0"), ("/e */e/latch-#5 */e/latch-#4", "election 1 1 0"),
            ("/s /s/leases /s/locks */s/leases/lease-#1 */s/locks/lock-#2", "semaphore 1 1 6000"),
            (
                "/q /q/qn-#1 /q/qn-#2 /q-state /q-state/claims */q-state/claims/qn-#1 /q-state/takers */q-state/takers/lock-#1",
                "queue 1 1 8000"
            ),
            ("/s /s/leases /s/locks */s/leases/lease-#0 */s/locks/lock-#1 */s/leases/lease-#1", "semaphore 1 1 6000"),
            ("/s /s/leases /s/locks */s/locks/lock-#1 */s/leases/_c_c0c1a7-lease-#0", "semaphore 1 1 7000"),
            ("/s /s/leases /s/locks */s/locks/lock-#1", "semaphore 0 1 7000"),
            ("/s /s-__lock__ */s/ab */s/cd */s-__lock__/a__lock__#2", "semaphore 2 1 6000"),
            ("/q /q/taken /q/entries /q/entries/entry-100-#0 */q/taken/entry-100-#0", "queue 1 0 0"),
            ("/q /q/queue-|0000FFFF|#0 /q/queue-|00002328|#1", "queue 0 1 1000"),
            ("/q /q/queue-100000009#0 /q/queue-100000001#1 /q/_pin", "queue 0 2 9000"),
            ("/o /o/runners */o/runners/lock-#0 */o/runners/lock-#1", "lock 1 1 7000"),
            ("/q /q-dead /q-dead/qn-#0", "queue 0 0 0"),
            ("/j /j/state /j/schedulers */j/schedulers/lock-#0 */j/schedulers/lock-#1", ""),
            (
                "/a /a/inboxes /a/participants /a/participants/p */a/participants/p/lock-#0 */a/participants/p/lock-#1",
                ""
            ),
            ("/x /x/lock-#1 /x/lock */x/member-#2", ""),
        ])
    func totals(nodes: String, expected: String) {
        let totals = survey(tree(nodes.split(separator: " ").map(String.init))).result.totals
        #expect(totals.map { "\($0) \($1.holders) \($1.waiters) \($1.longestWaitMilliseconds)" }.joined() == expected)
    }

    @Test(
        "A recipe's card reports the lock mode or the due time that an entry's node name encodes",
        arguments: [
            ("*/r/a__rlock__#1", #""isShared" : true"#), ("*/r/__WRIT__#1", #""isShared" : false"#),
            ("/r/queue-|000000FF|#1", #""due" : 255"#),
        ])
    func meanings(node: String, member: String) {
        let tree = tree(["/r", node])
        #expect(page(tree, survey(tree).result).text.contains(member))
    }

    @Test(
        "The recipe scan finds a queue's only due item even behind more items than the examination limit",
        arguments: [-1, 0, 3_000])
    func longQueue(more: Int) {
        let count = HTTPLimits.contenders.value + more
        let tree = tree(["/q"] + (1...count).map { "/q/queue-|FFFFFFFF|#\($0)" } + ["/q/queue-|00000001|#9999"])
        let (result, slices) = survey(tree)
        #expect(result.totals[.queue]?.waiters == 1 && slices > count / 1_000)
        #expect(page(tree, result).text.contains("0000009999"))
    }

    @Test("The recipe scan counts all waiters of a long line, lists a limited number, and still finds the holder")
    func longLine() throws {
        let limit = HTTPLimits.contenders.value
        let tree = tree(["/l"] + (1...limit).map { "*/l/latch-#\($0)" } + ["*/l/latch-#0"])
        let standing = try #require(survey(tree).result.found.first).standing(AuthorizedTreeView(tree, identities: nil))
        #expect(standing.waiters == limit && standing.entries.count == limit)
        #expect(standing.entries[0].node == tree.find("/l/latch-0000000000"))
    }

    @Test(
        "Many recipes are scanned in slices and paged, and a recipe beyond the limit is counted but not kept",
        arguments: effort([1], full: [0, 1]))
    func many(more: Int) {
        let limit = HTTPLimits.recipes.value
        let tree = tree((0..<(limit + more)).flatMap { ["/\(10_000 + $0)", "*/\(10_000 + $0)/lock"] })
        let (result, slices) = survey(tree)
        #expect(result.totals[.lock]?.count == limit + more && result.found.count == limit)
        #expect(result.isCut == (more > 0) && slices > 20)
        #expect(page(tree, result, search: "5000").text.contains("/15000/lock") == (more > 0))
        #expect(page(tree, result).text.hasSuffix("\"next\" : \"/\(10_000 + AuthorizedTreeView.cardLimit)\"\n}"))
    }

    @Test("The recipe scan does not list a recipe whose path exceeds the length limit", arguments: [0, 1])
    func longPath(more: Int) {
        let path = "/" + String(repeating: "a", count: HTTPLimits.path.value - 1 + more)
        #expect(survey(tree([path, "*\(path)/lock"])).result.found.count == 1 - more)
    }
}
