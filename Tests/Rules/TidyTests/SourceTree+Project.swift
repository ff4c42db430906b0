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
