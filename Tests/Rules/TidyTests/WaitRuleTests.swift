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
        let banned = try SourcePattern(#"while .*Task\.yield|while \(try\? await|with(Checked|Unsafe)\w*Continuation"#)
        for file in files {
            let found = file.lines(matching: banned)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    @Test("Every file with asynchronous tests has the trait .virtual, .live or .aside, which sets a time limit")
    func limited() {
        for file in files where file.contains("@Test") && file.contains("await ") {
            let hasLimit = [".virtual", ".live", ".aside"].contains(where: file.contains)
            #expect(hasLimit, "\(file.path) needs the trait .virtual, .live or .aside")
        }
    }

    @Test("Tests on virtual time use startTask and TestClock instead of Task and the system's clocks")
    func virtual() throws {
        let banned = try SourcePattern(
            #"\bTask(\.detached)? \{|ContinuousClock(\.now|\()|[ (]\.now\b|Date(\(\)|\.now)"#)
        for file in files where file.contains(".virtual") { #expect(file.lines(matching: banned) == []) }
    }

    @Test("Every folder of recipes has a test that also runs on real sockets, and in the gate against Apache's server")
    func onSockets() throws {
        let paths = try SourceTree.project.get().files.map { $0.path.split(separator: "/") }
        let folders = Set(paths.filter { $0[0] == "Recipes" && $0.count > 2 }.map { $0[1] })
        let tested = files.filter { $0.contains(".alsoOnSockets") }.map { $0.path.split(separator: "/")[3] }
        #expect(folders.subtracting(tested) == ["Internal", "Contenders"])
    }
}
