import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Synchronization
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@testable import ConclaveCommandKit

/// The rules of input and output. `Tests/Interop/run streams` tries them on every command, with real descriptors.
@Suite("Input and output of the tool", .live)
struct InputOutputTests {
    /// Takes so many bytes, and then fails.
    private final class FullSink: Console.Sink {
        private let room: Mutex<Int>
        private let errno: Errno

        init(room: Int, _ errno: Errno) {
            self.room = Mutex(room)
            self.errno = errno
        }

        func write(_ text: String) throws(SystemError) {
            let left = room.withLock { room in
                room -= text.utf8.count
                return room
            }
            if left < 0 { throw SystemError("write", errno: errno) }
        }
    }

    private func run(_ words: [String], _ server: ZooKeeperServer, into output: any Console.Sink) async -> (
        status: Int32, errors: String
    ) {
        let errors = MemorySink()
        let context = ToolContext(
            console: Console(output: output, errors: errors), environment: ["CONCLAVE_SERVER": server.connectString])
        return (await Tool(context: context).run(words), errors.text)
    }

    @Test(
        "`queue take` leaves items that it could not print in the queue, in order and without counting an attempt",
        arguments: [Errno.noSpace, .brokenPipe])
    func take(_ errno: Errno) async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            _ = await tool.run("queue", "put", "/q", "a", "b", "c", "d")
            let result = await run(["queue", "take", "/q", "-n", "4"], server, into: FullSink(room: 4, errno))
            let message = "conclave queue: cannot write to the standard output: \(errno)\n"
            #expect(result == (errno == .brokenPipe ? (141, "") : (1, message)))
            #expect(await !tool.run("queue", "list", "/q").output.contains("tried"))
            #expect(await tool.run("queue", "take", "/q", "-n", "2", "--try").output == "c\nd\n")
        }
    }

    @Test("The format of standard error is called at the same stack depth after thousands of lines")
    func formatDoesNotGrow() {
        let (errors, addresses) = (MemorySink(), Heard<Int>())
        let console = Console(output: MemorySink(), errors: errors)
        console.formatErrors { text in
            var local = 0
            let address = withUnsafeMutablePointer(to: &local) { Int(bitPattern: $0) }
            addresses.put(address)
            return "[\(text)]"
        }
        for _ in 0..<2_000 { console.errorLine("line") }
        #expect(Set(addresses.values).count == 1)
        #expect(errors.text.hasSuffix("[line]\n"))
    }

    @Test("`queue take` returns an item that is too large to be claimed, in its place in the order")
    func largeItem() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                try await client.ensurePath("/q")
                for count in [1_048_500, 1] {
                    try await client.create("/q/qn-", Array(repeating: 0x61, count: count), mode: .persistentSequential)
                }
            }
            let output = await tool.run("queue", "take", "/q", "-n", "2", "--try").output
            #expect(output.utf8.split(separator: 0x0A).map(\.count) == [1_048_500, 1])
        }
    }

    @Test("When output fails, `commands follow` exits without acknowledging the command, and `counter watch` exits")
    func follow() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            _ = await tool.run("commands", "publish", "/c", "reload")
            let words = ["commands", "follow", "/c", "me", "--oldest"]
            #expect(await run(words, server, into: FullSink(room: 0, .noSpace)).status == 1)
            #expect(await tool.run(words + ["-n", "1"]).output == "reload\n")
            _ = await tool.run("counter", "add", "/n")
            #expect(await run(["counter", "watch", "/n"], server, into: FullSink(room: 0, .noSpace)).status == 1)
        }
    }

    @Test("Control characters are escaped on a terminal, except for the tool's own colours, and not in a file")
    func terminal() {
        let (output, errors, file) = (MemorySink(), MemorySink(), MemorySink())
        let console = Console(output: output, errors: errors, isTerminal: true, errorsAreTerminal: true, colours: true)
        let text = "a\u{1B}[31mb\u{9B}\u{202E}\r"
        console.line(console.style.red(text))
        console.statusLine(text + "\n")
        Console(output: file, errors: MemorySink()).line(text)
        #expect(output.text == "\u{1B}[31ma^[[31mb\u{FFFD}\u{FFFD}^M\u{1B}[0m\n")
        #expect(errors.text == "\r\u{1B}[Ka^[[31mb\u{FFFD}\u{FFFD}^M^J")
        #expect(file.text == text + "\n")
        #expect(JSON.string("\u{9B}\u{202E}").text == #""\u009b\u202e""#)
    }

    @Test("`ByteText` converts any bytes to a string and back without loss, and leaves valid UTF-8 unchanged")
    func bytes() {
        var random = SeededRandom(seed: 32)
        let parts =
            ["a", "é", "😀", "\u{10FF41}"].map { Array($0.utf8) } + [
                [0xE9], [0xF4, 0x8F], [0x80], [0xFF], [0xED, 0xA0, 0x80],
            ]
        for _ in 0..<2_000 {
            let bytes = (0..<random.next() % 6).flatMap { _ in parts.randomElement(using: &random) ?? [] }
            let text = ByteText.text(bytes)
            #expect(ByteText.bytes(text) == bytes && ByteText.readable(text) == String(decoding: bytes, as: UTF8.self))
        }
        #expect(ByteText.text("é😀".utf8) == "é😀")
    }

    @Test(
        "`config set` and `shell create` store an argument that is not valid UTF-8 byte for byte",
        arguments: [["config", "set", "/v"], ["shell", "create", "/v"]])
    func values(_ words: [String]) async throws {
        try await withServer { server in
            let (value, output): ([UInt8], ByteSink) = ([0x63, 0xE9, 0x2E], ByteSink())
            #expect(await run(words + [ByteText.text(value)], server, into: MemorySink()).status == 0)
            _ = await run(["config", "get", "/v"], server, into: output)
            #expect(output.bytes == value)
        }
    }

    @Test("The line splitter reads UTF-8 with a byte order mark and CRLF, and reports UTF-16, in chunks of any size")
    func lines() {
        let text = "\u{FEFF}anna\r\n\r\nb\u{010A}\u{0A01}😀\r\nlast"
        let little = text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        let big = text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
        for bytes in [Array(text.utf8), little, big] {
            for size in 1...5 {
                var splitter = LineSplitter()
                let pieces = stride(from: 0, to: bytes.count, by: size).map { Array(bytes.dropFirst($0).prefix(size)) }
                let lines = pieces.flatMap { splitter.take($0) } + splitter.take(nil)
                #expect(splitter.isUTF16 == (bytes == little || bytes == big))
                if !splitter.isUTF16 { #expect(lines == ["anna", "", "b\u{010A}\u{0A01}😀", "last"]) }
            }
        }
    }

    @Test("The shell recognises blank lines and comments in a script, and splits words only at ASCII whitespace")
    func scripts() throws {
        #expect(
            ["", " \t", "# get /a", "  #", "set /a #1"].map(ShellLine.isBlankOrComment) == [
                true, true, true, true, false,
            ])
        #expect(try ShellLine.split("set /a 10\u{A0}km\u{3000}x") == ["set", "/a", "10\u{A0}km\u{3000}x"])
    }
}
