import Testing

@testable import Recipes

struct CacheBatchLimitTests {
    private static let limit = 3 * RecipeLimits.cachedBytesAtOnce.value
    private static let unknown = [Int?](repeating: nil, count: 32)

    @Test("Nodes of known size fill a batch up to its limit, and a larger node is read alone")
    func known() {
        let (batch, half) = (CacheBatchLimit(sessionTimeout: .seconds(3)), Self.limit / 2)
        #expect(batch.count(of: [half, half, 0]) == 3)
        #expect(batch.count(of: [half, half, 1]) == 2)
        #expect(batch.count(of: [Self.limit + 1, 0]) == 1)
    }

    @Test("The batches of unknown nodes double while those are small, and shrink at once after a large one")
    func unknown() {
        var (batch, counts) = (CacheBatchLimit(sessionTimeout: .seconds(3)), [Int]())
        for largest in [10, 10, 10, 10, 10, 10, 250_000, 250_000, 10] {
            counts.append(batch.count(of: Self.unknown))
            batch.found([0, largest])
        }
        #expect(counts == [1, 2, 4, 8, 16, 32, 32, 2, 2])
    }
}
