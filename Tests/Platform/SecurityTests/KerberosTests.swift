import ConclaveIdentity
import ConclaveKerberos
import ConclaveServer
import TestLanes
import Testing

@Suite("Kerberos without a realm", .aside)
struct KerberosTests {
    private let rules = #"RULE:[2:$1@$0](.*@OTHER)s/@.*// RULE:[1:$1](x.*)s/(.)y/$1$1/g RULE:[1:$1@$0](z@.*) DEFAULT"#

    @Test(
        "The first matching Kerberos rule maps a principal to a name, and a principal without a match is refused",
        arguments: [
            ("alice@HOME", "alice"), ("job/host@HOME", "job"), ("job/host@OTHER", "job"), ("xyay@OTHER", "xxaa"),
            ("alice@OTHER", nil), ("job/host@OTHERS", nil), ("z@HOME", nil), ("a/b/c@HOME", nil), (#"a\/b@HOME"#, nil),
            ("alice", nil), ("", nil),
        ])
    func names(principal: String, wanted: String?) throws {
        let names = try KerberosNames(rules: rules, removesHost: true, removesRealm: true)
        #expect((try? names.id(of: principal, defaultRealm: "HOME")) == wanted)
    }

    @Test("A Kerberos name keeps its host and realm unless they are removed, and a malformed rule is an error")
    func settings() throws {
        func names(_ rules: String) throws -> KerberosNames {
            try .init(rules: rules, removesHost: false, removesRealm: false)
        }
        #expect(try names("DEFAULT").id(of: "job/host@HOME", defaultRealm: "HOME") == "job/host@HOME")
        for rule in ["RULE:[x:$1]", "RULE:[1:$1]([)", "RULE:[1:$1]s/a", "default"] {
            #expect(complaint { try names("DEFAULT " + rule) }.hasPrefix("rule 2 must be"))
        }
        for bytes in mutations(of: Array(rules.utf8), count: 200) {
            _ = try? names(String(decoding: bytes, as: UTF8.self)).id(of: "xy@HOME", defaultRealm: "HOME")
        }
    }

    @Test("Kerberos fails without its keytab, and a Kerberos worker at its limit reports that it is busy")
    func failures() async throws {
        let file = try LoginFile(
            #"Server { a.Krb5LoginModule required keyTab="/nowhere" principal="*"; }; S { M required; };"#)
        let keys = try #require(file.kerberos(of: "Server"))
        #expect(keys.keytab == "/nowhere" && keys.principal == nil && file.kerberos(of: "S") == nil)
        #expect(
            complaint { try KerberosService(keys, .init(removesHost: false, removesRealm: false)) }.contains("Kerberos")
        )
        for limit in 0...1 {
            let steps = Mailbox<KerberosStep>()
            let conversation = KerberosConversation(dialling: "zookeeper", at: "localhost", keytab: "/nowhere")
            KerberosWorker(limit: limit).step(conversation, []) { steps.put($0) }
            #expect("\(try await steps.next())".hasPrefix(limit == 0 ? "busy" : "failed"))
        }
    }
}
