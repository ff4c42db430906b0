import ConclaveConsensus
import ConclaveCore
import ConclaveSystem
import Foundation
import Testing

@testable import ConclaveServer

/// Files as other editors save them and as people type them.
@Suite("Encodings and typing mistakes in configuration files")
struct ConfigurationEncodingAndTypoTests {
    private let lines = ["# A server", "dataDir=/d", "clientPort=2190", "tickTime=500"]

    private func parse(_ bytes: some Sequence<UInt8>) throws -> (configuration: ServerConfiguration, warnings: [String])
    {
        try ServerConfiguration.parse(bytes: Array(bytes), file: "zoo.cfg")
    }

    private func message(_ text: String) -> String? { message(Array(text.utf8)) }

    private func message(_ bytes: [UInt8]) -> String? {
        do {
            _ = try parse(bytes)
            return nil
        } catch { return (error as? ZooKeeperError)?.message }
    }

    private func utf16(_ text: String, swapped: Bool) -> [UInt8] {
        text.utf16.flatMap { swapped ? [UInt8($0 >> 8), UInt8($0 & 0xFF)] : [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    }

    @Test("A configuration file parses the same with or without a byte order mark, and with every line ending")
    func encodings() throws {
        for end in ["\n", "\r\n", "\r", "  \n \t\n", "\u{0C}\n"] {
            for last in ["", end] {
                let text = lines.joined(separator: end) + last
                for bytes in [Array(text.utf8), [0xEF, 0xBB, 0xBF] + text.utf8] {
                    let (configuration, warnings) = try parse(bytes)
                    #expect(configuration.dataDirectory == "/d" && configuration.clientPort == 2190)
                    #expect(configuration.tickTimeMilliseconds == 500 && warnings == [])
                }
            }
        }
    }

    @Test("A configuration file in UTF-16 is refused with a message that names the encoding")
    func sixteenBits() throws {
        for mark in ["", "\u{FEFF}"] {
            for swapped in [false, true] {
                let found = try #require(message(utf16(mark + lines.joined(separator: "\r\n"), swapped: swapped)))
                #expect(found.hasPrefix("zoo.cfg:") && found.contains("UTF-16"))
            }
        }
    }

    @Test("A users file in UTF-16 is refused with a message that names the file and the encoding")
    func sixteenBitUsers() throws {
        let directory = try TemporaryDirectory(prefix: "conclave-editor")
        defer { directory.remove() }
        let path = directory.path + "/users"
        try Data(utf16("\u{FEFF}bob:secret\r\n", swapped: false)).write(to: URL(filePath: path))
        var configuration = ServerConfiguration(dataDirectory: "/d")
        configuration.security.usersFile = path
        let refusal = #expect(throws: (any Error).self) { try Passwords(configuration) }
        #expect(refusal.map { "\($0)" } == "\(path): \(TextFile.refusal)")
    }

    @Test("A byte that is not UTF-8 does no harm in a comment, and is refused with its line in a key or value")
    func strayByte() throws {
        func file(_ line: String) -> [UInt8] {
            "dataDir=/d\nclientPort=1\n\(line)\ninitLimit=1".utf8.map { $0 == UInt8(ascii: "?") ? 0xE9 : $0 }
        }
        for line in ["# caf?\ntickTime=500", "!?\ntickTime=500", "tickTime=500 # caf?"] {
            #expect(try parse(file(line)).configuration.tickTimeMilliseconds == 500)
        }
        for line in ["caf?=1", "dataLogDir=/caf?", "dataLogDir=/l # caf?", "ssl.keyStore.password=secret #?"] {
            #expect(message(file(line)) == "zoo.cfg:3: " + TextFile.refusal)
        }
    }

    @Test("Quotes, trailing comments and unusual blanks around a value are removed with a warning")
    func wrapped() throws {
        for value in [
            "\"500\"", "'500'", "500 # half a second", "500\t#", "\"500\" # half a second", "\u{A0}500\u{A0}",
            "500\u{200B}",
            "\u{201C}500\u{201D}",
        ] {
            let (configuration, warnings) = try parse("dataDir=/d\nclientPort=1\ntickTime=\(value)".utf8)
            #expect(configuration.tickTimeMilliseconds == 500)
            #expect(
                warnings.count == 1 && warnings[0].hasPrefix("zoo.cfg:3: ") && warnings[0].contains("counts as 500"))
        }
        // These belong to the value.
        for value in ["/d#1", "/it's", "/a \"b\" c", "\"/a\"b"] {
            let (configuration, warnings) = try parse("dataDir=\(value)\nclientPort=1".utf8)
            #expect(configuration.dataDirectory == value && warnings == [])
        }
    }

    @Test("The error for a missing key names the line that misspells the key, or says that the file has no keys")
    func almost() {
        for (key, shown) in [
            ("DATADIR", "DATADIR"), ("datadir", "datadir"), ("data_dir", "data_dir"),
            ("dataDir\u{A0}", "dataDir\\u{a0}"),
            ("\u{200B}dataDir", "\\u{200b}dataDir"),
        ] {
            let text = message("clientPort=1\n\(key)=/d")
            #expect(text?.hasPrefix("zoo.cfg:2: dataDir is missing: line 2 says \(shown),") == true, "\(text ?? "")")
        }
        #expect(message("dataDir=/d\nclientport=1")?.hasPrefix("zoo.cfg:2: clientPort is missing: line 2 says") == true)
        #expect(message("")?.contains("the file is empty") == true)
        #expect(message("# nothing\n")?.contains("the file is empty") == true)
        #expect(message("<configuration>\n<property/>")?.contains("no line of the file has a key") == true)
    }

    @Test("If Apache's server has read dataDir differently and created that folder, the existing folder is used")
    func folders() throws {
        let directory = try TemporaryDirectory(prefix: "conclave-editor")
        defer { directory.remove() }
        let file = directory.path + "/zoo.cfg"
        // What is written, what is meant, and what Apache's server makes of it.
        for (written, meant, made) in [
            ("/a # the data", "/a", "/a # the data"), ("/h\u{E4}user", "/h\u{E4}user", "/h\u{C3}\u{A4}user"),
        ] {
            let text =
                "dataDir=\(directory.path)\(written)\nclientPort=1\nclientPortAddress=::1\ndataLogDir=\(directory.path)/log"
            try Data(text.utf8).write(to: URL(filePath: file))
            #expect(try ServerConfiguration.load(file: file).configuration.dataDirectory == directory.path + meant)
            try FileManager.default.createDirectory(atPath: directory.path + made, withIntermediateDirectories: false)
            let (configuration, warnings) = try ServerConfiguration.load(file: file)
            #expect(configuration.dataDirectory == directory.path + made)
            #expect(configuration.logDirectory == directory.path + "/log")
            #expect(
                warnings.last?.contains("dataDir is the folder \(directory.path)\(made), which already exists") == true)
        }
    }

    @Test("A myid or zoo.cfg file with a byte order mark is read, and survives a reconfiguration")
    func number() throws {
        let directory = try TemporaryDirectory(prefix: "conclave-editor")
        defer { directory.remove() }
        let list = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
        let text = "dataDir=\(directory.path)\nclientPort=1\ninitLimit=1\nsyncLimit=1\n" + list
        try Data(("\u{FEFF}" + text).utf8).write(to: URL(filePath: directory.path + "/zoo.cfg"))
        try Data(utf16("\u{FEFF}2\r\n", swapped: false)).write(to: URL(filePath: directory.path + "/myid"))
        let refusal = #expect(throws: ZooKeeperError.self) {
            try ServerConfiguration.load(file: directory.path + "/zoo.cfg")
        }
        #expect(refusal?.message.hasSuffix("/myid:1: " + TextFile.refusal) == true)
        try Data("\u{FEFF}2\r\n".utf8).write(to: URL(filePath: directory.path + "/myid"))
        #expect(try ServerConfiguration.load(file: directory.path + "/zoo.cfg").configuration.ensemble?.myID == 2)
        // The list moves out of the main file.
        let files = ConfigurationFiles(main: directory.path + "/zoo.cfg")
        let changed = try #require(ServerConfiguration.load(file: files.main).configuration.ensemble?.configuration)
        try files.activate(changed, clients: .kept)
        let main = try Data(contentsOf: URL(filePath: files.main))
        #expect(
            String(decoding: main, as: UTF8.self).contains("clientPort=1\ninitLimit=1\nsyncLimit=1\ndynamicConfigFile=")
        )
        #expect(try ServerConfiguration.load(file: files.main).configuration.ensemble?.configuration.members.count == 3)
    }

    @Test("Loading a file without a client address warns that clients of other machines cannot connect")
    func loopback() throws {
        let directory = try TemporaryDirectory(prefix: "conclave-editor")
        defer { directory.remove() }
        let file = directory.path + "/zoo.cfg"
        func warnings(_ text: String) throws -> [String] {
            try Data("dataDir=/d\nclientPort=2181\n\(text)".utf8).write(to: URL(filePath: file))
            return try ServerConfiguration.load(file: file).warnings
        }
        let text = "clients of other machines cannot connect to 127.0.0.1; clientPortAddress=0.0.0.0 lets them"
        #expect(try warnings("") == ["\(file):2: \(text)"])
        #expect(try warnings("clientPortAddress=127.0.0.1") == [] && warnings("server.1=localhost:1:2;2181") == [])
    }
}
