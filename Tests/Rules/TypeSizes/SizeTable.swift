import Foundation

/// `type-sizes [CHECKOUT [TYPE …]]`: prints the named types, or else the largest ones, as a Markdown table.
@main
enum SizeTable {
    static func main() {
        let words = CommandLine.arguments.dropFirst()
        let checkout = words.first ?? "."
        do {
            let tree = try SourceTree(top: URL(filePath: checkout), folders: ["Sources", "Recipes"])
            if tree.files.isEmpty { fail("no sources in \(checkout). Usage: type-sizes [CHECKOUT [TYPE …]]") }
            print(text(of: try TypeSize.all(in: tree.files), named: Array(words.dropFirst())))
            print("\n\(tree.files.count) files, \(tree.files.reduce(0) { $0 + $1.lines.count - 1 }) lines")
        } catch {
            fail("\(error)")
        }
    }

    static func text(of sizes: [String: TypeSize], named names: [String]) -> String {
        let shown = sizes.filter { name, size in
            names.isEmpty
                ? size.storedProperties.count > 20 || size.lines > 600
                : names.contains { name == $0 || name.hasSuffix("." + $0) }
        }
        let rows = shown.sorted { ($1.value.lines, $0.key) < ($0.value.lines, $1.key) }.map { name, size in
            "| `\(name)` | \(size.storedProperties.count) | \(size.methods) | \(size.lines) | \(size.files.count) |"
        }
        let head = ["| Type | Stored properties | Methods | Lines | Files |", "|---|---|---|---|---|"]
        return (head + rows).joined(separator: "\n")
    }

    private static func fail(_ reason: String) -> Never {
        FileHandle.standardError.write(Data("type-sizes: \(reason)\n".utf8))
        exit(2)
    }
}
