import Foundation
import TestLanes
import Testing

@testable import type_sizes

/// Keeps waits out of the tests that could neither be cancelled nor run out of time.
@Suite("Waits in tests", .aside) struct WaitRuleTests {
    /// The files of all test targets, except the one with these rules.
    let files: [SourceTree.File]

    init() throws {
        files = try SourceTree.project.get().files.filter {
            $0.path.contains(/^Tests\/\w+\/\w+Tests\//) && !$0.path.hasPrefix("Tests/Rules/TidyTests/")
        }
        try #require(files.count > 100)
    }

    @Test("Tests contain no polling loop or raw continuation that cancellation cannot end")
    func cancellable() throws {
        let banned = try Regex(#"while .*Task\.yield|while \(try\? await|with(Checked|Unsafe)\w*Continuation"#)
        for file in files {
            let found = file.lines(matching: banned)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    @Test("Every file with asynchronous tests has the trait .live or .aside, which sets a time limit")
    func limited() {
        for file in files {
            let text = file.lines.joined(separator: "\n")
            guard text.contains("@Test"), text.contains("await ") else { continue }
            let hasLimit = text.contains(".live") || text.contains(".aside")
            #expect(hasLimit, "\(file.path) needs the trait .live or .aside")
        }
    }
}
