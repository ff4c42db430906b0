import TestLanes
import Testing

@testable import type_sizes

@Suite("The rule on the size of types", .aside) struct SizeRuleTests {
    static let exceptions: [String: SizeRule.Exception] = [
        "ConclaveConsensus.EnsembleOptions": .init(properties: 32, "One property for each setting."),
        "ConclaveReplica.ServerOptions": .init(properties: 35, "One property for each setting."),
        "ConclaveServer.EnsembleSettings": .init(properties: 27, "One property for each configuration key."),
        "ConclaveServer.SecuritySettings": .init(properties: 29, "One property for each configuration key."),
        "ConclaveServer.ServerConfiguration": .init(properties: 56, "One property for each configuration key."),
        "ConclaveTree.DataTree": .init(lines: 1_100, "Reads, apply and snapshots work on the same node storage."),
    ]

    @Test("No type in the project exceeds its limits on stored properties and lines")
    func project() throws {
        let sizes = try TypeSize.all(in: SourceTree.project.get().files)
        #expect(sizes.count > 500)
        for violation in SizeRule.violations(in: sizes, exceptions: Self.exceptions) { Issue.record("\(violation)") }
    }

    @Test("The size rule accepts a type at its limits, and reports a type with one more property or line")
    func limits() {
        #expect(violations(25, 900).isEmpty)
        #expect(violations(26, 900) == ["T has 26 stored properties, more than 25: split the type"])
        #expect(violations(25, 901) == ["T has 901 lines, more than 900: split the type"])
    }

    @Test("An exception to the size rule raises only the limit that it names, up to its ceiling")
    func ceilings() {
        let exception = SizeRule.Exception(properties: 30, "Settings.")
        #expect(violations(30, 900, exception).isEmpty)
        #expect(violations(31, 900, exception) == ["T has 31 stored properties, more than 30: split the type"])
        #expect(violations(30, 901, exception) == ["T has 901 lines, more than 900: split the type"])
    }

    @Test("The size rule reports an exception that is unneeded, too generous, for a missing type or without a reason")
    func needless() {
        #expect(violations(1, 900, .init(lines: 901, "Why.")) == ["T has only 900 lines: remove its ceiling"])
        #expect(violations(1, 1_000, .init(lines: 1_100, "Why.")).isEmpty)
        #expect(violations(1, 1_000, .init(lines: 1_101, "Why.")) == ["T has only 1000 lines: lower its ceiling"])
        #expect(violations(1, 1, .init("Why.")) == ["the exception for T needs a ceiling and a reason"])
        #expect(violations(1, 901, .init(lines: 901, "")) == ["the exception for T needs a ceiling and a reason"])
        let gone = SizeRule.violations(in: [:], exceptions: ["T": .init(lines: 901, "Why.")])
        #expect(gone == ["T does not exist: remove its exception"])
    }

    private func violations(_ properties: Int, _ lines: Int, _ exception: SizeRule.Exception? = nil) -> [String] {
        let size = TypeSize(storedProperties: Set((0..<properties).map { "p\($0)" }), lines: lines)
        return SizeRule.violations(in: ["T": size], exceptions: exception.map { ["T": $0] } ?? [:])
    }
}
