import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@Suite("Limits on printed warnings")
struct WarningLimiterTests {
    private let start = Instant.start

    @Test("A repeated warning is printed once a minute, with the number of lines that were left out")
    func repeats() {
        var limiter = WarningLimiter()
        let lines = [0, 1, 59_999, 60_000].map {
            limiter.line(.warning, topic: 1, "a\nb", now: start.advanced(byMilliseconds: $0))
        }
        let line = "conclave: warning: a^Jb"
        #expect(lines == [line + "\n", nil, nil, line + " (2 earlier lines were left out)\n"])
    }

    @Test("Different warnings on one topic are limited to three lines, and do not suppress another topic")
    func topics() {
        var limiter = WarningLimiter()
        #expect((0..<100).compactMap { limiter.line(.warning, topic: 1, "item \($0)", now: start) }.count == 3)
        #expect(limiter.line(.warning, topic: 2, "other", now: start) != nil)
    }

    @Test("Warnings on many topics stop at the overall limit, but an error is still printed")
    func overall() {
        var limiter = WarningLimiter()
        let limit = Limits.printedWarnings.value
        #expect((0...limit).compactMap { limiter.line(.warning, topic: $0, "\($0)", now: start) }.count == limit)
        let line = limiter.line(.error, topic: -1, "gone", now: start)
        #expect(line == "conclave: error: gone\n")
    }

    @Test("A topic's last new warning over the limit is printed when the window ends, even if a repeat follows it")
    func heldLine() {
        var limiter = WarningLimiter()
        for text in ["a", "b", "c", "d", "lasting", "a"] { _ = limiter.line(.warning, topic: 1, text, now: start) }
        #expect(limiter.releaseTime == start.advanced(by: WarningLimiter.window))
        let lines = limiter.releaseHeldLines()
        #expect(lines == ["conclave: warning: lasting (delayed) (2 earlier lines were left out)\n"])
        #expect(limiter.releaseTime == nil)
    }

    @Test("The number of delayed warnings is limited, and the omitted warnings are counted")
    func heldLimit() {
        var limiter = WarningLimiter()
        let limit = Limits.printedWarnings.value
        for topic in 0...2 * limit { _ = limiter.line(.warning, topic: topic, "\(topic)", now: start) }
        let lines = limiter.releaseHeldLines()
        #expect(lines.count == limit && lines.first?.hasSuffix("(1 earlier line was left out)\n") == true)
    }

    @Test("A message above the length limit is truncated with an ellipsis")
    func length() {
        var limiter = WarningLimiter()
        let text = String(repeating: "x", count: WarningLimiter.textBytes)
        #expect(limiter.line(.error, topic: 1, text, now: start) == "conclave: error: \(text)\n")
        #expect(limiter.line(.error, topic: 1, text + "y", now: start) == "conclave: error: \(text)…\n")
    }
}

/// Standard error belongs to a whole process, so each of these tests runs in a process of its own.
@Suite("Warnings on standard error", .live, .blocking)
struct WarningLogTests {
    private static func lines(_ result: ExitTest.Result?) -> [Substring] {
        String(decoding: result?.standardErrorContent ?? [], as: UTF8.self).split(separator: "\n")
            .filter { $0.hasPrefix("conclave: ") }
    }

    /// Opens a session whose timeout the server changes, which is a warning.
    private static func provokeWarning(instruments: (any ClientInstruments)? = nil) async throws {
        _ = try await FakeServer().client(timeout: 40_000) { $0.instruments = instruments }
    }

    @Test("A warning appears although the process exits right after it")
    func beforeExit() async {
        let result = await #expect(processExitsWith: .success, observing: [\.standardErrorContent]) {
            try await WarningLogTests.provokeWarning()
            exit(0)
        }
        #expect(Self.lines(result).count { $0.contains("has changed the session timeout") } == 1)
    }

    @Test("A delayed warning is printed when the window ends, although no other warning follows")
    func heldUntilWindowEnds() async throws {
        let heard = OneShot<Void>()
        let log = WarningLog(window: .milliseconds(200)) { if $0.contains("lasting") { heard.fire(()) } }
        for text in ["a", "b", "c", "lasting"] { log.write(.warning, topic: 1, text) }
        try await heard.wait()
    }

    @Test("A delayed warning is printed when the process exits")
    func heldUntilExit() async {
        let result = await #expect(processExitsWith: .success, observing: [\.standardErrorContent]) {
            for text in ["a", "b", "c", "lasting"] { WarningLog.standardError.write(.warning, topic: 1, text) }
            exit(0)
        }
        #expect(Self.lines(result).last == "conclave: warning: lasting (delayed)")
    }

    @Test("A client whose server refuses every connection prints a warning long before the connect timeout")
    func wrongAddress() async {
        let result = await #expect(processExitsWith: .success, observing: [\.standardErrorContent]) {
            let server = try FakeServer()
            server.refuse(true)
            let options = ZooKeeperClient.Options(connectTimeout: .seconds(3_600))
            let ensemble = try EnsembleClient(connectingTo: server.connectString, options: options)
            try await ensemble.session.untilDisconnected()
            // Closing takes a turn of the event loop, which has then printed the warning.
            await ensemble.close()
            exit(0)
        }
        #expect(Self.lines(result).first?.hasPrefix("conclave: warning: could not establish a session with") == true)
    }

    @Test("A healthy client, a silent client and a client with instruments print nothing")
    func quiet() async {
        let result = await #expect(processExitsWith: .success, observing: [\.standardErrorContent]) {
            // The server must be released before the exit, or the thread sanitizer reports its thread as leaked.
            do {
                let server = try await ZooKeeperServer.startTemporary()
                try await withEnsembleClient(connectingTo: server.connectString) {
                    try await $0.session.ensurePath("/a/b")
                }
                await server.stop()
            }
            try await WarningLogTests.provokeWarning(instruments: .silent)
            try await WarningLogTests.provokeWarning(instruments: ClientRecorder())
            exit(0)
        }
        #expect(Self.lines(result) == [])
    }

    @Test("No warning is written to a file that has replaced standard error as descriptor 2")
    func reusedDescriptor() async {
        await #expect(processExitsWith: .success) {
            let file = try #require(tmpfile())
            dup2(fileno(file), 2)
            // This call writes on the calling thread, so the file's size is final when it returns.
            StandardError.write("a warning\n")
            exit(lseek(2, 0, SEEK_END) == 0 ? 0 : 1)
        }
    }

    @Test("Writing a warning to a pipe without a reader raises no SIGPIPE and leaves the pipe's flags unchanged")
    func brokenPipe() async {
        await #expect(processExitsWith: .success) {
            signal(SIGPIPE, SIG_DFL)
            let (reader, writer) = try FileDescriptor.pipe()
            try writer.setNonBlocking(false)
            let flags = fcntl(writer.rawValue, F_GETFL)
            var looks = 0
            StandardError.write("a warning\n", to: writer) {
                looks += 1
                // On Linux the reader may even leave between the check of the pipe and the write.
                #if os(Linux)
                if looks == 2 { reader.close() }
                #else
                if looks == 1 { reader.close() }
                #endif
                return true
            }
            _exit(fcntl(writer.rawValue, F_GETFL) == flags ? 0 : 1)
        }
    }
}
