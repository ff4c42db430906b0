import Foundation

@testable import type_sizes

/// A regular expression that searches whole files at once, which is many times faster than Swift's `Regex` on each line.
struct SourcePattern {
    fileprivate let expression: NSRegularExpression

    init(_ pattern: String) throws {
        expression = try NSRegularExpression(pattern: pattern, options: .anchorsMatchLines)
    }
}

extension SourceTree.File {
    func contains(_ words: String) -> Bool { strstr(text, words) != nil }

    /// Returns the lines on which a match ends, as `path:line: text`.
    func lines(matching pattern: SourcePattern, inComments: Bool = false) -> [String] {
        let matches = pattern.expression.matches(in: text, range: NSRange(location: 0, length: text.utf16.count))
        return matches.compactMap { match in
            let end = String.Index(utf16Offset: match.range.upperBound, in: text)
            guard let index = lines.firstIndex(where: { $0.endIndex >= end }),
                inComments || !lines[index][..<end].contains("//")
            else { return nil }
            return "\(path):\(index + 1): \(lines[index].trimmingCharacters(in: .whitespaces))"
        }
    }
}
