import ConclaveIdentity
import ConclaveServer
import TestLanes
import Testing

@Suite("DIGEST-MD5 and login files", .aside)
struct DigestMD5AndLoginFileTests {
    private let bob = Login(user: "bob", password: "secret")
    /// From `sasl-frames.json`.
    private let server = DigestMD5(.clients, nonce: "CO6KeYFcb4JXDpGJBGsnLpWlzoIvkSnKAy5rF+av")
    private let response =
        #"charset=utf-8,username="bob",realm="zk-sasl-md5",nonce="CO6KeYFcb4JXDpGJBGsnLpWlzoIvkSnKAy5rF+av","#
        + #"nc=00000001,cnonce="AAECAwQFBgcICQoLDA0ODw==",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,"#
        + #"response=f81347feade6f1011b6cf6f7a984e876,qop=auth,authzid="bob""#

    @Test("MD5 matches the test vectors of its RFC")
    func hashes() {
        #expect(MD5.hash([]).hexDigits == "d41d8cd98f00b204e9800998ecf8427e")
        #expect(MD5.hash(Array("abc".utf8)).hexDigits == "900150983cd24fb0d6963f7d28e17f72")
        #expect(
            MD5.hash(Array(String(repeating: "1234567890", count: 8).utf8)).hexDigits
                == "57edf4a22be3c955ac49da2e2107b67a")
    }

    @Test("The DIGEST-MD5 client and server compute the confirmation that was recorded from Apache's server")
    func recorded() throws {
        let confirmation = Array("rspauth=1bfc4c6378b2abc92a9d23cd2795f1f2".utf8)
        #expect(try server.verify(Array(response.utf8), among: [bob]) == ("bob", confirmation))
        let ours = try DigestMD5(.clients, nonce: "AAECAwQFBgcICQoLDA0ODw==").respond(to: server.challenge, as: bob)
        #expect(ours.confirmation == confirmation)
    }

    @Test(
        "A user with non-ASCII or special characters in the name can log in, but only with the right password",
        arguments: ["bøb", "漢", #"a"b\c,d"#])
    func names(user: String) throws {
        func attempt(_ password: String, among logins: [Login]) throws -> String {
            let answer = try DigestMD5(.clients, nonce: "n").respond(
                to: server.challenge, as: Login(user: user, password: password))
            return try server.verify(answer.response, among: logins).user
        }
        let logins = [bob, Login(user: user, password: "päss")]
        #expect(try attempt("päss", among: logins) == user)
        #expect(throws: SecurityError.self) { try attempt("secret", among: logins) }
        #expect(throws: SecurityError.self) { try attempt("", among: [bob]) }
    }

    @Test("A DIGEST-MD5 response is refused for another nonce, user or qop, or if it is malformed or too long")
    func refusals() throws {
        func verdict(_ text: String) -> String { complaint { try server.verify(Array(text.utf8), among: [bob]) } }
        #expect(throws: SecurityError.self) {
            try DigestMD5(.clients, nonce: "x").verify(Array(response.utf8), among: [bob])
        }
        #expect(verdict(response.replacing(#"authzid="bob""#, with: "authzid=super")).contains("another user"))
        #expect(verdict(response.replacing("qop=auth", with: "qop=auth-conf")).contains("does not answer"))
        #expect(verdict(response + ",username=eve").contains("malformed DIGEST-MD5"))
        let longest = response + String(repeating: " ", count: DigestMD5.tokenBytes - response.count)
        #expect(verdict(longest) == "" && verdict(longest + " ") != "")
        for bytes in mutations(of: Array(response.utf8)) {
            #expect(throws: SecurityError.self) { try server.verify(bytes, among: [Login(user: "bob", password: "")]) }
        }
    }

    private let file = #"""
        // Clients
        Server { a.DigestLoginModule REQUIRED /* two
          lines */ user_bob="old" user_bob=secret "user_a@b"="x\"y\\${WORD}"; };
        QuorumLearner { a.DigestLoginModule optional username="bob" password="secret"; };
        """#

    @Test("A JAAS login file supports comments, quotes and variables, and the last value of a repeated key wins")
    func loginFile() throws {
        let read = try LoginFile(file, environment: ["WORD": "z"])
        #expect(read.users(of: "Server") == [Login(user: "a@b", password: #"x"y\z"#), bob])
        #expect(read.login(of: "QuorumLearner") == bob && read.login(of: "Server") == nil)
    }

    @Test(
        "Escapes and variables in a quoted login file value are interpreted as Java interprets them",
        arguments: [
            (#"a\tb\n\r\a\b\f\v"#, "a\tb\n\r\u{7}\u{8}\u{C}\u{B}"), (#"p\101ss\0\377\477\8\u0041"#, "pAss\0ÿ'78u0041"),
            ("a\\\nb", "a\nb"), ("\u{301}", "\u{301}"), ("${/}${{WORD}}${WORD}${open", "/${{WORD}}z${open"),
        ])
    func values(written: String, meant: String) throws {
        let file = try LoginFile("S { M required user_a=\"\(written)\"; }; Empty { };", environment: ["WORD": "z"])
        #expect(file.users(of: "S") == [Login(user: "a", password: meant)])
    }

    @Test("A login file's unused section may name undefined variables, and a keytab may be a file URL")
    func unusedSection() throws {
        let text = #"Client { M required k="${none}"; }; S { a.Krb5LoginModule required keyTab="file:///k"; };"#
        #expect(try LoginFile(text, using: ["S"]).kerberos(of: "S")?.keytab == "/k")
        #expect(complaint { try LoginFile(text, using: ["Client"]) }.contains("names a variable"))
    }

    @Test("In a users file, a later line replaces a password, a plus adds one, and a leading blank causes a warning")
    func userList() throws {
        let list = try UserList("# users\r\nbob:old\r\n \t\r\n  bob:secret\n+bob:new\n  # c\neve: x", after: [bob])
        #expect(list.logins.passwords(of: "bob".utf8) == ["secret", "new"])
        #expect(list.logins.passwords(of: "eve".utf8) == [" x", nil])
        #expect(list.warnings.map { $0.prefix(15) } == ["line 4: line 2 ", "line 7: a blank"])
        #expect(complaint { try UserList("bob:secret\neve:") } == "line 2: must look like NAME:PASSWORD")
        #expect(try server.verify(Array(response.utf8), among: list.logins).user == "bob")
    }

    @Test("In users and login files, a byte that is not UTF-8 is ignored in a comment and refused in a password")
    func strayByte() throws {
        let stray = TextFile.text(of: [0xE9])
        #expect(try UserList("# \(stray)\nbob:secret").logins.map(\.user) == ["bob"])
        #expect(complaint { try UserList("\nbob:p\(stray)ss") } == "line 2: " + TextFile.refusal)
        #expect(try LoginFile("// \(stray)\nS { /* \(stray) */ M required user_a=b; };").users(of: "S").count == 1)
        for value in ["p\(stray)ss", "\"p\(stray)ss\""] {
            #expect(complaint { try LoginFile("S {\nM required user_a=\(value); };") } == "line 2: " + TextFile.refusal)
        }
    }

    @Test(
        "A syntax error in a login file is reported with its cause and without the password",
        arguments: [
            ("S { M required\n k=hush\n};", "line 2: the ; after the last option"),
            ("S { M required k=hush;\n}", "line 2: the ; after the } of S"), ("# hush", "line 1: comments begin with"),
            ("S { M needed k=hush; };", "required, requisite"), ("S { M required k=1hush; };", "needs quotes"),
            ("S { M required k=\"hush\n\"; };", "unterminated quoted string"), ("/* hush", "unterminated comment"),
            ("S { M required; }; S { M required; };", "given again"),
            ("S { M required k=\"${hush}\"; };", "environment"),
        ])
    func mistakes(text: String, wanted: String) {
        let found = complaint { try LoginFile(text) }
        #expect(found.contains(wanted) && !found.contains("hush"), "\(found)")
    }
}
