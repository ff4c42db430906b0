import ConclaveCore
import ConclaveStorage
import ConclaveTree
import Testing

struct TreeLoaderTests {
    @Test(
        "A loader keeps only as many of the newest transactions as fit its count and its bytes",
        arguments: [(10, UInt32(5)), (30_000, 3), (200_000, 0)])
    func recent(dataBytes: Int, kept: UInt32) {
        var loader = TreeLoader(options: TreeOptions(), keepingRecent: (5, 100_000))
        for counter in UInt32(1)...20 {
            let zxid = Zxid(epoch: 1, counter: counter)
            let data = [UInt8](repeating: 1, count: dataBytes)
            loader.replay(
                Transaction(
                    header: TransactionHeader(session: .none, cxid: 0, zxid: zxid, timeMilliseconds: 0),
                    change: .multi([.setData(path: .root, data: data, version: Int32(counter))])))
        }
        #expect(loader.takeRecent().map(\.zxid.counter) == Array(21 - kept..<21))
    }
}
