import ConclaveCore
import ConclaveSession
import Testing

/// What is learned from servers that close the connection when a request is too long.
@Suite struct InferredSizeLimitTests {
    /// A limit that is told of events, with the time in milliseconds.
    private struct Story {
        var limit = InferredSizeLimit()
        var time: Int64 = 1_000
        var now: Instant { Instant(milliseconds: time) }

        /// A request is sent, and the server closes the connection.
        mutating func close(on bytes: Int, after milliseconds: Int64 = 5) {
            let sentAt = now
            time += milliseconds
            limit.closed(on: bytes, sentAt: sentAt, now: now)
        }

        func refuses(_ bytes: Int) -> Bool { limit.refuses(bytes, now: now) != nil }
    }

    @Test("A request size is refused after two closed connections on requests at least that large, not after one")
    func twice() {
        var story = Story()
        story.close(on: 200_000)
        #expect(!story.refuses(200_000) && !story.refuses(300_000))
        story.close(on: 300_000)
        #expect(story.limit.refuses(200_000, now: story.now) == 200_000)
        #expect(story.limit.refuses(300_000, now: story.now) == 200_000)
        #expect(!story.refuses(199_999))
    }

    @Test("A closed connection on a smaller request restarts the count with the smaller size")
    func shorter() {
        var story = Story()
        story.close(on: 300_000)
        story.close(on: 200_000)
        #expect(!story.refuses(300_000))
        story.close(on: 300_000)
        #expect(story.refuses(200_000))
    }

    @Test("Two closed connections on a smaller request lower a size limit that was already inferred")
    func lowered() {
        var story = Story()
        for _ in 0..<2 { story.close(on: 300_000) }
        story.close(on: 200_000)
        #expect(story.refuses(300_000) && !story.refuses(299_999))
        story.close(on: 200_000)
        #expect(story.refuses(200_000))
    }

    @Test("No size limit is inferred for requests of up to 64 KiB", arguments: [1, 65_536])
    func harmless(_ bytes: Int) {
        var story = Story()
        for _ in 0..<10 { story.close(on: bytes) }
        #expect(!story.refuses(bytes))
        story.close(on: 65_537)
        story.close(on: 65_537)
        #expect(story.refuses(65_537))
    }

    @Test("A request size that a server has once answered is never refused, however many connections close")
    func taken() {
        var story = Story()
        story.limit.answered(500_000)
        for _ in 0..<10 { story.close(on: 500_000) }
        #expect(!story.refuses(500_000))
        story.close(on: 500_001)
        story.close(on: 500_001)
        #expect(story.refuses(500_001) && !story.refuses(500_000))
    }

    @Test("A reply to a request of the suspected size clears the inferred limit, but a smaller request does not")
    func cleared() {
        for closings in 1...2 {
            var story = Story()
            for _ in 0..<closings { story.close(on: 200_000) }
            story.limit.answered(199_999)
            #expect(story.refuses(200_000) == (closings == 2))
            story.limit.answered(200_000)
            story.close(on: 300_000)
            #expect(!story.refuses(300_000))
        }
    }

    @Test("A connection that closes more than two seconds after the request is no evidence of a size limit")
    func late() {
        var story = Story()
        for _ in 0..<10 { story.close(on: 200_000, after: 2_001) }
        #expect(!story.refuses(200_000))
        for _ in 0..<2 { story.close(on: 200_000, after: 2_000) }
        #expect(story.refuses(200_000))
    }

    @Test("Closed connections that are more than a minute apart do not add up to a size limit")
    func apart() {
        var story = Story()
        for _ in 0..<10 {
            story.close(on: 200_000)
            story.time += 60_000
        }
        #expect(!story.refuses(200_000))
    }

    @Test("During an outage, three closed connections instead of two are needed to infer a size limit")
    func outage() {
        var story = Story()
        for isRefused in [false, false, true] {
            story.close(on: 200_000)
            #expect(story.refuses(200_000) == isRefused)
            story.limit.connectionAttemptFailed()
        }
    }

    @Test("An inferred size limit expires after a minute, and one more closed connection soon after renews it")
    func again() {
        var story = Story()
        story.close(on: 200_000)
        story.close(on: 200_000)
        story.time += 59_999
        #expect(story.refuses(200_000))
        story.time += 1
        #expect(!story.refuses(200_000))
        story.close(on: 200_000)
        #expect(story.refuses(200_000))
        story.time += 120_000
        story.close(on: 200_000)
        #expect(!story.refuses(200_000))
    }
}
