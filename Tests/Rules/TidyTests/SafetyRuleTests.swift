import TestLanes
import Testing

@testable import type_sizes

@Suite("The rule on unsafe code", .aside) struct SafetyRuleTests {
    @Test("Whatever can trap or silences the compiler has a marked proof")
    func project() throws {
        for file in try SourceTree.project.get().files where !file.path.hasPrefix("Tests/") {
            for line in SafetyRule(file).unprovenLines {
                Issue.record("\(file.path):\(line) needs // SAFETY: above it")
            }
        }
    }

    @Test(
        "Each kind of risky code fails without the mark, and passes with it",
        arguments: [
            "try! f()", "a as! B", "fatalError()", "class C: @unchecked Sendable {}", "nonisolated(unsafe) var a = 0",
            "unsafe f()", #"f("http://\(unsafe g())")"#,
        ])
    func kinds(code: String) {
        #expect(unproven("// It is safe.\n" + code) == [2])
        #expect(unproven("// SAFETY:\n" + code) == [2])
        #expect(unproven("// SAFETY: Why.\n" + code).isEmpty)
    }

    @Test(
        "A proof covers the statement below it, and no other",
        arguments: [
            ("// And more.\n@inline(__always)\nfunc f() { unsafe g() }", []),
            ("let a = f(\n    g { 1 },\n    h(\n        unsafe b))", []),
            ("unsafe f()\nunsafe g()", [3]),
            ("\nunsafe f()", [3]),
            ("@MainActor func f() {}\nunsafe g()", [3]),
            ("func f() {\n    unsafe g()\n}", [3]),
            ("unsafe f { a in\n    unsafe g(a)\n}", [3]),
            ("case .a:\n    unsafe f()", [3]),
        ] as [(String, [Int])])
    func reach(code: String, lines: [Int]) { #expect(unproven("// SAFETY: Why.\n" + code) == lines) }

    @Test("Comments, strings and negations need no proof")
    func harmless() { #expect(unproven("try !f(\"unsafe\")  // as!").isEmpty) }

    private func unproven(_ text: String) -> [Int] { SafetyRule(.init(path: "", text: text)).unprovenLines }
}
