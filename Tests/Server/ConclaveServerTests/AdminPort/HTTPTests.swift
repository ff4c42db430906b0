import ConclaveConsensus
import ConclaveCore
import ConclaveSystem
import Testing

@testable import ConclaveAdmin
@testable import ConclaveServer

@Suite struct HTTPTests {
    /// Path and body of each request, or the status of the refusal.
    private func decode(_ text: String, step: Int = .max) -> [String] {
        var (decoder, found, rest) = (HTTPDecoder(), [String](), Array(text.utf8)[...])
        do {
            while !rest.isEmpty {
                decoder.append(Array(rest.prefix(step)))
                rest = rest.dropFirst(step)
                while true {
                    if decoder.isInBody { found[found.count - 1] += String(bytes: try decoder.takeBody()) }
                    guard !decoder.isInBody, let request = try decoder.nextRequest() else { break }
                    found.append(request.path + " ")
                }
            }
        } catch {
            return ["\(error.status)"]
        }
        return found
    }

    @Test("HTTP requests and their bodies decode the same however the stream is split")
    func cuts() {
        let text = """
            POST /a%20b?x HTTP/1.1\r\ncontent-LENGTH:  3 \r\n\r\nonePOST /b HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r
            2;x\r\ntw\r\nA\r\n0123456789\r\n0\r\nLast: 1\r\n\r\n\r\nGET /c HTTP/1.0\n\n
            """
        for step in 1...text.utf8.count { #expect(decode(text, step: step) == ["/a b one", "/b tw0123456789", "/c "]) }
    }

    @Test(
        "An ambiguous or malformed HTTP request is refused with status 400",
        arguments: [
            "Content-Length: -1", "Content-Length: +1", "Content-Length: 99999999999999999999", "Content-Length:",
            "Content-Length: 1\nContent-Length: 2", "Content-Length: 1\nTransfer-Encoding: chunked", "Host : a", "Host",
            "Transfer-Encoding: gzip", "A: b\n c: d", "A: b\rc", "Transfer-Encoding: chunked\n\n-1",
            "Transfer-Encoding: chunked\n\n1\nab", "\nGET /%f HTTP/1.1", "\nGET /?a=%-1 HTTP/1.1", "\nGET /", "\n  ",
        ])
    func refusals(lines: String) { #expect(decode("POST / HTTP/1.1\n\(lines)\n\n") == ["400"]) }

    @Test("An HTTP head of exactly the size limit is accepted, and a longer one is refused with status 431")
    func headLimit() {
        let head = { (bytes: Int) in "GET / HTTP/1.1\nA:" + String(repeating: "a", count: bytes - 19) + "\n\n" }
        #expect(decode(head(HTTPLimits.head.value)) == ["/ "])
        #expect(decode(head(HTTPLimits.head.value + 1)) == ["431"])
    }

    @Test(
        "Browser requests need a known Host and the server's own Origin, and remote metrics scrapers need neither",
        arguments: [
            ("/metrics", "Host: any.example", false, true), ("/metrics", "Host: any.example", true, false),
            ("/metrics", "Host: any.example\nUser-Agent: Mozilla/5.0", false, false),
            ("/console/node", "Host: any.example", false, false), ("/console", "Host: ZK1.example:80", true, true),
            ("/console", "Host: [::1]:8080", true, true), ("/console", "Host: [::1]", true, true),
            ("/console", "Host: 127.0.0.1.example", true, false),
            ("/console/set", "Host: localhost:1\nOrigin: http://localhost:1", true, true),
            ("/console/set", "Host: localhost:1\nOrigin: http://localhost:2", true, false),
            ("/console/set", "Host: localhost\nOrigin: null", true, false),
            ("/console", "Sec-Fetch-Site: cross-site\nSec-Fetch-Dest: iframe", true, false),
            ("/console", "Sec-Fetch-Site: cross-site\nSec-Fetch-Dest: document", true, true),
        ])
    func origins(path: String, headers: String, isOnLoopback: Bool, passes: Bool) throws {
        let request = try HTTPRequest(
            lines: "GET \(path) HTTP/1.1\n\(headers)".split(separator: "\n").map { Array($0.utf8) })
        let outcome: Void? = try? OriginRules(names: ["zk1.example"]).check(request, isOnLoopback: isOnLoopback)
        #expect((outcome != nil) == passes)
    }

    @Test(
        "An admin port on all addresses shows the console to other machines only with conclave.consoleFrom=any",
        arguments: [false, true])
    func consoleFrom(isAsked: Bool) throws {
        let text =
            "dataDir=/d\nclientPort=1\nadmin.serverAddress=0.0.0.0\n" + (isAsked ? "conclave.consoleFrom=any" : "")
        let settings = try ServerConfiguration.parse(text: text, file: "f").configuration.http
        #expect(settings.showsConsole(to: .ipv4(192, 0, 2, 1, port: 1)) == isAsked)
        #expect(SocketAddress(host: "::1", port: 1).map { settings.showsConsole(to: $0) } == true)
    }

    @Test("A peer is polled at its listed client port, or at this server's port if the peer has a host to itself")
    func peers() throws {
        let lines = ["a:1:2;7", "b:1:2;c:8", "d:1:2", "e:1:2", "e:3:4", "f:1:2;127.0.0.1:9"]
        let members = try lines.map { try EnsembleMember(id: ServerID(rawValue: 1), specification: $0) }
        let found = members.map { PeerPoller.address(of: $0, among: members, ownPort: 5).map { "\($0):\($1)" } }
        #expect(found == ["a:7", "c:8", "d:5", nil, nil, "f:9"])
    }

    @Test("JSON numbers with a fraction have one to four decimals and no exponent")
    func decimals() {
        let values: [Double] = [0, 0.000_04, 0.000_1, 2.0 / 3, 1e12, .nan]
        #expect(values.json.indentedText == "[ 0.0, 0.0, 0.0001, 0.6667, 1000000000000.0, 0.0 ]")
    }

    @Test("JSON strings escape quotes, backslashes and control characters")
    func quoting() {
        let object: JSONObject = ["a\"": ["\\\n\u{1}\u{1F}é\"\u{301}"]]
        #expect(object.text == "{\n  " + #""a\"" : [ "\\\n\u0001\u001fé\""# + "\u{301}\" ]\n}")
    }

    @Test(
        "The admin port is off unless an admin key is set, and admin.enableServer=false keeps it off",
        arguments: [
            ("", nil), ("admin.enableServer=true", 8080), ("zookeeper.admin.serverPort=9", 9),
            ("admin.enableServer=false\nadmin.serverPort=9", nil), ("admin.commandURL=/x/", 8080),
        ] as [(String, Int?)])
    func keys(lines: String, port: Int?) throws {
        let (configuration, warnings) = try ServerConfiguration.parse(
            text: "dataDir=/d\nclientPort=1\n" + lines, file: "f")
        #expect(configuration.adminPort == port && configuration.metricsPort == nil && warnings == [])
    }
}
