import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("Children of a lock that only look like contenders")
struct ForeignNodesTests {
    @Test("A numbered child that is deleted and recreated as a persistent node is not mistaken for a contender")
    func madeAgain() {
        let names = ["0000000001"]
        var foreignNodes = ForeignNodes()
        foreignNodes.learn(names, [.failed(ZooKeeperError(.noNode))])
        #expect(foreignNodes.suspects(among: names).isEmpty && foreignNodes.without(names).isEmpty)
        foreignNodes.relisted()
        #expect(foreignNodes.suspects(among: names) == names)
        foreignNodes.learn(names, [.data(NodeData(data: [], stat: .fresh))])
        #expect(foreignNodes.without(names).isEmpty)
    }
}
