import TestLanes
import Testing

@testable import type_sizes

@Suite("The rule on unsafe code", .aside) struct SafetyRuleTests {
    @Test("All product code that can trap or bypasses compiler checks has a SAFETY comment")
    func project() throws {
        for file in try SourceTree.project.get().files where !file.path.hasPrefix("Tests/") {
            for line in SafetyRule(file).unprovenLines {
                Issue.record("\(file.path):\(line) needs // SAFETY: above it")
            }
        }
    }

    @Test(
        "The safety rule flags each kind of risky code unless a SAFETY comment with a reason precedes it",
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
        "A SAFETY comment covers only the statement directly below it",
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

    @Test("The safety rule ignores risky words in comments and strings, and a negation after try")
    func harmless() { #expect(unproven("try !f(\"unsafe\")  // as!").isEmpty) }

    private func unproven(_ text: String) -> [Int] { SafetyRule(.init(path: "", text: text)).unprovenLines }
}
