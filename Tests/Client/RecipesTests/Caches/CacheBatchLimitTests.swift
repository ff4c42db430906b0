import Testing

@testable import Recipes

struct CacheBatchLimitTests {
    private static let most = 4 * RecipeLimits.cachedBytesAtOnce.value
    private var limit = CacheBatchLimit(sessionTimeout: .seconds(4))

    /// How many nodes of a kilobyte the next batch has.
    private var parts: Int { limit.count(of: repeatElement(1_000, count: 1_000)) }

    @Test("Nodes fill a batch up to its limit, and a larger node is read alone")
    func sizes() {
        let half = Self.most / 16
        #expect(limit.count(of: [half, half, 0]) == 3)
        #expect(limit.count(of: [half, half, 1]) == 2)
        #expect(limit.count(of: [Self.most + 1, 0]) == 1)
    }

    @Test("Batches grow only as far as the link has proved to be fast, and shrink after a slow one")
    mutating func link() {
        var seen = [parts]
        for (bytes, milliseconds) in [
            (32_000, 250), (1_000, 400), (10_000, 1), (160_000, 1), (400_000, 2_000), (1, 600),
        ] {
            limit.transferred(bytes, in: .milliseconds(milliseconds))
            seen.append(parts)
        }
        #expect(seen == [32, 64, 64, 160, Self.most / 1_000, 100, 32])
    }

    @Test("Batches start small again after an interruption, and stay shorter after a request has timed out")
    mutating func interruptions() {
        for (hasTimedOut, expected) in [(false, 400), (true, 100)] {
            limit.transferred(Self.most, in: .milliseconds(1))
            limit.interrupted(hasTimedOut: hasTimedOut)
            #expect(parts == 32)
            limit.transferred(100_000, in: .milliseconds(125))
            #expect(parts == expected)
        }
    }

    @Test("New nodes are read without their sizes only if they are few, and those before them were small")
    mutating func unmeasured() {
        let few = [Int?](repeating: nil, count: RecipeLimits.cachedUnmeasured.value)
        #expect(!limit.admitsUnmeasured([nil, nil]) && limit.admitsUnmeasured([10, 10]))
        limit.found(Array(repeating: 10, count: 100))
        #expect(limit.admitsUnmeasured(few) && !limit.admitsUnmeasured(few + [10]))
        limit.found([250_000])
        #expect(limit.admitsUnmeasured([nil, nil, nil]) && !limit.admitsUnmeasured([nil, nil, nil, nil]))
    }
}
