import ConclaveConsensus
import ConclaveCore
import Testing

@testable import ConclaveServer

@Suite("Reconfigurations and plain ports")
struct PlainPortTests {
    private let others = "server.2=h2:1:2\nserver.3=h3:1:2\n"

    @Test(
        "A reconfiguration and restart never open or move a TLS server's plain port, and cause a warning",
        arguments: [
            ("", "", ";2281", nil), ("", "", ";2181", nil), ("", "", ";;h1:2281", nil),
            ("", ";2181", "", nil),
            ("clientPort=2181\n", "", ";2181", "127.0.0.1:2181"), ("", ";127.0.0.1:2181", ";2182", "127.0.0.1:2181"),
            ("clientPort=2181\n", "", ";2281", "127.0.0.1:2181"), ("", ";2181", ";2182", "0.0.0.0:2181"),
        ] as [(String, String, String, String?)])
    func restart(lines: String, before: String, after: String, plain: String?) throws {
        let folder = try Folder()
        try folder.write("myid", "1")
        let file = try folder.write(
            "zoo.cfg",
            "dataDir=\(folder.path)\ninitLimit=5\nsyncLimit=5\nsecureClientPort=2281\nssl.keyStore.location=k\n"
                + "ssl.trustStore.location=t\n\(lines)server.1=h1:1:2\(before)\n\(others)")
        // Twice: what has been written must outlast the next change.
        for version in 1...2 {
            let running = try ServerConfiguration.load(file: file).configuration
            let next = try EnsembleConfiguration(text: "server.1=h1:1:2\(after)\n\(others)version=\(version)")
            try running.ensemble?.files?.activate(next, clients: running.clientLines(after: next.members[0]))
            let isWarned = running.plainPortWarning(after: next.members[0]) != nil
            #expect(isWarned == (version == 1 && !after.hasSuffix("2281")))
            let started = try ServerConfiguration.load(file: file).configuration
            #expect((started.hasPlainPort ? "\(started.clientAddress):\(started.clientPort)" : nil) == plain)
            #expect(started.security.securePort == 2281)
        }
    }

    @Test("A reconfiguration may omit the client port only with a secure port, and never accepts two semicolons")
    func lines() throws {
        let old = try EnsembleConfiguration(text: others)
        func isTaken(_ ending: String, isSecure: Bool) -> Bool {
            let change = Reconfiguration(joining: "server.1=h1:1:2" + ending)
            return complaint {
                try change.applied(
                    to: old, lastSeen: old, at: .zero, standaloneEnabled: false, needsClientPorts: !isSecure)
            } == ""
        }
        #expect(isTaken("", isSecure: true) && !isTaken("", isSecure: false) && !isTaken(";;h1:2281", isSecure: true))
    }
}
