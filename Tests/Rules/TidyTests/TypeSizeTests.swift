import Testing

@testable import type_sizes

@Suite("Measuring the size of types") struct TypeSizeTests {
    @Test(
        "The type size counter counts stored instance properties, and no computed, static or local variables",
        arguments: [
            ("let a: Int; package private(set) weak var b: T?", "a b"),
            ("var (a, b) = (0, 0)", "a b"),
            ("var a = 0, b: Int, c, d: Int", "a b c d"),
            ("var a: Three<Int, any Error, T> = .init(x: 1, y: 2), b = 0", "a b"),
            ("var a: Int { didSet {} }\nlazy var b = { 1 }()\nvar c: () -> Void = {}", "a b c"),
            ("var a: Int\nvar b: Int { a }\nvar c:\nInt\n{ get { a } set { a = newValue } }", "a"),
            ("static let a = 0\nstatic func f() {}\nlet b = 0\nclass var c: Int { 0 }", "b"),
            ("let a: Int\ninit() { let b = 0 }\nfunc f() { var c = 0 }", "a"),
            ("var `class` = Kind.static\nlet actor = 0", "`class` actor"),
            ("#if os(Linux)\nlet a: Int\n#else\nlet a: Int32\n#endif", "a"),
            ("// let a = {\nlet b = \"// \\\" { let c\"", "b"),
            (##"let a = #"\("}"#, b = "\(f("}")) \\", c = """##, "a b c"),
            ("let a = \"\"\"\n \" } let b\n\"\"\"", "a"),
        ])
    func properties(members: String, names: String) throws {
        let sizes = try sizes(["Recipes/T.swift": "class T {\n\(members)\n}"])
        #expect(sizes.mapValues { $0.storedProperties.sorted().joined(separator: " ") } == ["Recipes.T": names])
    }

    @Test("The type size counter adds up a type's extensions within a module, and counts nested types separately")
    func table() throws {
        let sizes = try sizes([
            "Sources/Base/A/T.swift": """
            import struct B.U
            let global = 0
            struct T<E>: P {
                let a = \"""
                    \"""
                // A comment.
                struct Inner {
                    let b, c: Int
                }
                func f() { func local() {} }
            }
            """,
            "Sources/Base/A/More/T+G.swift": "extension T where E: P {\nstatic func g() {}\n}\nextension T.Inner {}",
            "Sources/Base/B/T+H.swift": "extension T: Q { func h() {} }\nextension [T] { func i() {} }",
            "Tests/A/T+J.swift": "extension T { func j() {} }",
        ])
        #expect(sizes.keys.sorted() == ["A.T", "A.T.Inner", "B.T", "B.[T]"])
        #expect(
            SizeTable.text(of: sizes, named: ["T", "Inner"]) == """
                | Type | Stored properties | Methods | Lines | Files |
                |---|---|---|---|---|
                | `A.T` | 1 | 2 | 8 | 2 |
                | `A.T.Inner` | 2 | 0 | 4 | 2 |
                | `B.T` | 0 | 1 | 1 | 1 |
                """)
    }

    @Test(
        "The type size counter throws for unbalanced brackets or an unterminated string",
        arguments: ["enum T {", "}", "\"", "\"\\("])
    func unbalanced(text: String) {
        #expect(throws: TypeSize.UnbalancedBrackets.self) { try sizes(["Recipes/T.swift": text]) }
    }

    private func sizes(_ files: [String: String]) throws -> [String: TypeSize] {
        try TypeSize.all(in: files.map { SourceTree.File(path: $0, text: $1) })
    }
}
