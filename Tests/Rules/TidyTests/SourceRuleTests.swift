import Foundation
import TestLanes
import Testing

@testable import type_sizes

/// The rules of the house, checked over the project's own sources.
@Suite(.aside) struct SourceRuleTests {
    let tree: SourceTree

    init() throws { tree = try SourceTree.project.get() }

    @Test("The source scan finds the project's files, including those of every pure module")
    func sourcesWereFound() {
        #expect(tree.files.count > 50)
        for module in SourceTree.pureModules {
            #expect(!tree.module(module).isEmpty, "no files in \(module)")
        }
    }

    @Test("The pure modules import only other pure modules and Foundation")
    func pureRingImports() throws {
        let allowed = (SourceTree.pureModules + ["FoundationEssentials", "Foundation"]).joined(separator: "|")
        let impure = try SourcePattern(#"\bimport (?:[a-z]+ )?+(?!(\#(allowed))\b)\w"#)
        for file in SourceTree.pureModules.flatMap(tree.module) { #expect(file.lines(matching: impure) == []) }
    }

    @Test("The engine of the recipes names no type that a recipe declares")
    func engine() throws {
        let sources = tree.files.filter { $0.path.hasPrefix("Recipes/") && $0.path != "Recipes/RecipeLimits.swift" }
        let engine = "Recipes/Internal/Engine/"
        let declaration = /^(?:public |package )?(?:final )?(?:struct|class|enum|protocol) (\w+)/
            .anchorsMatchLineEndings()
        let names = sources.filter { !$0.path.hasPrefix(engine) }.flatMap { $0.text.matches(of: declaration).map(\.1) }
        try #require(names.contains("DistributedLock"))
        let foreign = try SourcePattern(#"\b(\#(names.joined(separator: "|")))\b"#)
        for file in sources where file.path.hasPrefix(engine) { #expect(file.lines(matching: foreign) == []) }
    }

    @Test("A search reports the lines that match, and skips comments unless it is asked to include them")
    func searching() throws {
        let file = SourceTree.File(path: "a.swift", text: "let é = 1  // Task {\n\n  Task {\n")
        let pattern = try SourcePattern(#"Task \{$"#)
        #expect(file.lines(matching: pattern) == ["a.swift:3: Task {"])
        #expect(file.lines(matching: pattern, inComments: true).count == 2)
    }

    @Test("The pure modules use no clock, file, current time zone, task, lock, print or system randomness")
    func pureRingCalls() throws {
        let banned = try SourcePattern(
            #"ContinuousClock|SuspendingClock|SystemRandomNumberGenerator|\bTask\s*[{(]|Task\.|\.random\(in: [^,\n]*\)$|"#
                + #"DispatchQueue|\bMutex\b|\bprint\(|\bDate(\.init)?\(\)|\bDate\.now\b|: Date = \.now\b|SinceNow|"#
                + #"FileManager|FileHandle|ProcessInfo|\b(Data|String)\(contentsOf|\.write\(to(File)?: [^&]|\bUUID\(\)|"#
                + #"\b(TimeZone|Calendar|Locale)\.current\b|(timeZone|calendar|locale)(:| =) \.current\b|autoupdatingCurrent"#
        )
        for file in SourceTree.pureModules.flatMap(tree.module) {
            let found = file.lines(matching: banned)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    /// Else it could not run in the simulator.
    @Test("The client and the recipes get time, randomness and background tasks only from their runtime")
    func runtimes() throws {
        let banned = try SourcePattern(
            #"ContinuousClock\.now|SuspendingClock|SystemRandom|SystemClock|Task\.sleep|Task(\.detached)?\s*\{|DispatchQueue"#
        )
        let exempt = [
            "Sources/Client/ConclaveClient/Runtime/"
        ]
        let folders = ["Recipes/", "Sources/Client/ConclaveClient/", "Sources/Tool/ConclaveMirror/"]
        for file in tree.files
        where folders.contains(where: { file.path.hasPrefix($0) })
            && !exempt.contains(where: { file.path.hasPrefix($0) })
        {
            let found = file.lines(matching: banned).filter { !$0.contains("addTask {") }
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    @Test("Recipes create deadlineExceeded errors only in the shared timeout helper")
    func timeouts() throws {
        let making = try SourcePattern(#"(\(|\? |^\s*)\.deadlineExceeded( :|,)"#)
        for file in tree.files where file.path.hasPrefix("Recipes/") && !file.path.hasSuffix("+Timeout.swift") {
            let found = file.lines(matching: making)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    @Test("Only the storage module and test code create a DurableReceipt")
    func receipts() throws {
        let making = try SourcePattern(#"DurableReceipt\("#)
        for file in tree.files
        where !file.path.hasPrefix("Sources/Server/ConclaveStorage/") && !file.path.hasPrefix("Tests/") {
            let found = file.lines(matching: making)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    /// Swift calls `é` and `e` with an accent equal, servers do not: nodes are told apart by their bytes.
    @Test("Modules that handle node names use no String as the key of a set or dictionary")
    func keys() throws {
        let texts = try SourcePattern(#"\bSet<String>|\[String\s*:|\bDictionary<String\b"#)
        let exempt = [
            // Assignments are JSON, and names that differ in their bytes only are refused.
            "Recipes/Partitioning/SharePlan.swift",
            // What programs see; the values themselves lie under bytes.
            "Recipes/Configuration/ConfigurationSnapshot.swift",
        ]
        let folders = [
            "Recipes/", "Sources/Client/ConclaveClient/", "Sources/Client/ConclaveSession/",
            "Sources/Server/ConclaveTree/", "Sources/Tool/ConclaveMirror/",
        ]
        for file in tree.files
        where folders.contains(where: { file.path.hasPrefix($0) }) && !exempt.contains(file.path) {
            let found = file.lines(matching: texts)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    @Test("No test calls sleep, outside the exempt support files")
    func noSleeping() throws {
        let sleeping = try SourcePattern(#"Task\.sleep|usleep\(|Thread\.sleep|(?<!\w\.)\bsleep\("#)
        // TestLanes ends tests that take too long; simulated time costs none. The services are real programs.
        let exempt = [
            "Tests/Rules/TidyTests/", "Tests/Support/TestLanes/", "Tests/Simulation/RecipeSimulation/",
            "Tests/Support/VirtualTime/", "Tests/Interop/services/",
        ]
        for file in tree.files
        where file.path.hasPrefix("Tests/") && !exempt.contains(where: { file.path.hasPrefix($0) }) {
            let found = file.lines(matching: sleeping)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    /// Only the slow stage `oldest-swift` runs the older compiler, so this test catches the known differences early.
    @Test("The package requires no more than Swift 6.2 and macOS 15, and uses no known Swift 6.3 feature")
    func minimumVersions() throws {
        let file = URL(filePath: #filePath + "/../../../../Package.swift").standardized
        let manifest = try String(contentsOf: file, encoding: .utf8)
        #expect(manifest.hasPrefix("// swift-tools-version: 6.2\n") && manifest.contains("[.macOS(.v15)]"))
        for file in tree.files
        where !file.path.hasPrefix("Tests/Rules/") && !file.path.hasSuffix("/Array+Backports.swift") {
            for feature in ["weak let ", "(addingCapacity:", "@inline(always)", "@specialized", "@export("] {
                let isUsed = file.contains(feature)
                #expect(!isUsed, "\(file.path): \(feature) needs Swift 6.3")
            }
        }
    }

    @Test("No source file contains a marker of unfinished work")
    func noMarks() throws {
        let marks = try SourcePattern(#"\b(TODO|FIXME|XXX)\b"#)
        for file in tree.files where !file.path.hasPrefix("Tests/Rules/TidyTests/") {
            #expect(file.lines(matching: marks, inComments: true) == [])
        }
    }
}
