@testable import type_sizes

/// What can trap or silences the compiler needs a `// SAFETY:` comment directly above its statement or declaration, or within it.
///
/// Statements are told apart by the indentation that `swift format` gives them. Those in a block need their own proofs.
struct SafetyRule {
    private let lines: [Substring]
    private let tokens: [Token]

    private static let risky: Set = ["try!", "as!", "fatalError", "@unchecked", "unsafe"]

    init(_ file: SourceTree.File) { (lines, tokens) = (file.lines, Token.all(in: file.text)) }

    /// Counted from 1.
    var unprovenLines: [Int] {
        let sites = Set(tokens.filter { Self.risky.contains($0.text) }.map(\.line))
        return sites.filter { !isProven($0) }.map { $0 + 1 }.sorted()
    }

    private func isProven(_ line: Int) -> Bool {
        let above = lines[..<line].reversed().prefix { $0.wholeMatch(of: /\s*(\/\/.*|@\w+(\(\w*\))?)/) != nil }
        if above.contains(where: { $0.prefixMatch(of: /\s*\/\/ SAFETY: \S/) != nil }) { return true }
        let depth = indentation(line)
        let outer = tokens.last { $0.line < line && indentation($0.line) < depth }
        return outer.map { !opensBlock($0.line) && isProven($0.line) } ?? false
    }

    /// If not, the lines that are indented below it continue it.
    private func opensBlock(_ line: Int) -> Bool {
        let words = tokens.filter { $0.line == line }.map(\.text)
        let open = words.reduce(0) { $1 == "{" ? $0 + 1 : $1 == "}" ? max(0, $0 - 1) : $0 }
        return open > 0 || words.first == "case" || words.first == "default"
    }

    private func indentation(_ line: Int) -> Int { lines[line].utf8.prefix { $0 == UInt8(ascii: " ") }.count }
}
