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

    @Test("The pure modules import only other pure modules")
    func pureRingImports() throws {
        let allowed = Set(SourceTree.pureModules)
        let importLine = try Regex(#"^\s*(?:@\w+(?:\([^)]*\))?\s+)*(?:\w+\s+)?import\s+(?:\w+\s+)?(\w+)"#)
        for file in SourceTree.pureModules.flatMap(tree.module) {
            for line in file.lines {
                guard let match = line.firstMatch(of: importLine), let name = match.output[1].substring else {
                    continue
                }
                #expect(allowed.contains(String(name)), "\(file.path): \(line)")
            }
        }
    }

    @Test("The pure modules use no clock, task, lock, print or system randomness")
    func pureRingCalls() throws {
        let banned = try Regex(
            #"ContinuousClock|SuspendingClock|SystemRandomNumberGenerator|\bTask\s*[{(]|Task\.|\.random\(in: [^,]*\)$|"#
                + #"DispatchQueue|\bMutex\b|\bprint\("#)
        for file in SourceTree.pureModules.flatMap(tree.module) {
            let found = file.lines(matching: banned)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    /// Else it could not run in the simulator.
    @Test("The client and the recipes get time, randomness and background tasks only from their runtime")
    func runtimes() throws {
        let banned = try Regex(
            #"ContinuousClock\.now|SuspendingClock|SystemRandom|SystemClock|Task\.sleep|Task(\.detached)?\s*\{|DispatchQueue"#
        )
        let exempt = [
            "Sources/Client/ConclaveClient/Runtime/",
            // The moment as programs see it.
            "Sources/Client/ConclaveClient/Session/ZooKeeperClient+Hold.swift",
            // Without a client: a file, and what programs choose for themselves.
            "Recipes/Configuration/ConfigurationBackup.swift", "Recipes/Naming/ServiceInstance.swift",
            "Recipes/Naming/ServicePicker.swift",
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
        let making = try Regex(#"(\(|\? |^\s*)\.deadlineExceeded( :|,)"#)
        for file in tree.files where file.path.hasPrefix("Recipes/") && !file.path.hasSuffix("+Timeout.swift") {
            let found = file.lines(matching: making)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    @Test("Only the storage module and test code create a DurableReceipt")
    func receipts() throws {
        let making = try Regex(#"DurableReceipt\("#)
        for file in tree.files
        where !file.path.hasPrefix("Sources/Server/ConclaveStorage/") && !file.path.hasPrefix("Tests/") {
            let found = file.lines(matching: making)
            #expect(found.isEmpty, "\(found.joined(separator: "\n"))")
        }
    }

    /// Swift calls `é` and `e` with an accent equal, servers do not: nodes are told apart by their bytes.
    @Test("Modules that handle node names use no String as the key of a set or dictionary")
    func keys() throws {
        let texts = try Regex(#"\bSet<String>|\[String\s*:|\bDictionary<String\b"#)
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
        let sleeping = try Regex(#"Task\.sleep|usleep\(|Thread\.sleep|\bsleep\("#)
        // TestLanes ends tests that take too long; simulated time costs none.
        let exempt = [
            "Tests/Rules/TidyTests/", "Tests/Support/TestLanes/", "Tests/Simulation/RecipeSimulation/",
            "Tests/Client/RecipesTestingTests/Calls/Line.swift",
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
                let isUsed = strstr(file.text, feature) != nil
                #expect(!isUsed, "\(file.path): \(feature) needs Swift 6.3")
            }
        }
    }

    @Test("No source file contains a marker of unfinished work")
    func noMarks() throws {
        let marks = try Regex(#"\b(TODO|FIXME|XXX)\b"#)
        for file in tree.files where !file.path.hasPrefix("Tests/Rules/TidyTests/") {
            for (index, line) in file.lines.enumerated() {
                #expect(line.firstMatch(of: marks) == nil, "\(file.path):\(index + 1): \(line)")
            }
        }
    }
}
