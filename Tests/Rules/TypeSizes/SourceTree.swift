import Foundation

/// The Swift files of a checkout.
struct SourceTree {
    struct File {
        /// Relative to the top of the repository, with `/`.
        let path: String
        let text: String
        let lines: [Substring]

        init(path: String, text: String) {
            (self.path, self.text) = (path, text)
            lines = text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map(Substring.init)
        }

        /// `nil` for tests and benchmarks.
        var module: String? {
            let folders = path.split(separator: "/")
            return folders[0] == "Sources" ? String(folders[2]) : folders[0] == "Recipes" ? "Recipes" : nil
        }
    }

    let files: [File]

    /// Reads every Swift file below the given top-level folders.
    init(top: URL, folders: [String]) throws {
        var files: [File] = []
        for folder in folders {
            let root = top.appending(path: folder)
            guard let walker = FileManager.default.enumerator(atPath: root.path) else { continue }
            for case let name as String in walker {
                // The build folder of a package within this one.
                if name.hasSuffix(".build") { walker.skipDescendants() }
                guard name.hasSuffix(".swift") else { continue }
                let text = try String(contentsOf: root.appending(path: name), encoding: .utf8)
                files.append(File(path: folder + "/" + name, text: text))
            }
        }
        self.files = files.sorted { $0.path < $1.path }
    }
}
