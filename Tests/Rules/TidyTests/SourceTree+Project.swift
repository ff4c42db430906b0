import Foundation

@testable import type_sizes

extension SourceTree {
    /// The project's own source files, found from the place of this file and read once for all tests.
    static let project = Result {
        let top = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
            .deletingLastPathComponent()
        return try SourceTree(top: top, folders: ["Sources", "Recipes", "Benchmarks", "Tests"])
    }

    /// The files of one module.
    func module(_ name: String) -> [File] { files.filter { $0.module == name } }

    static let pureModules = [
        "ConclaveCore", "ConclaveWire", "ConclaveTree", "ConclaveConsensus", "ConclaveStorage", "ConclaveSession",
        "ConclaveReplica", "ConclaveIdentity", "RecipeLayouts", "ConclaveBackup", "ConclaveStartup",
        "ConclaveArguments",
    ]
}

extension SourceTree.File {
    /// Lines that contain one of the words outside of comments, as `path:line: text`.
    func lines(matching pattern: Regex<AnyRegexOutput>) -> [String] {
        lines.enumerated().compactMap { index, line in
            let code = line.prefix(while: { _ in true })
            let text = code.range(of: "//").map { code[..<$0.lowerBound] } ?? code
            guard text.firstMatch(of: pattern) != nil else { return nil }
            return "\(path):\(index + 1): \(line.trimmingCharacters(in: .whitespaces))"
        }
    }
}
