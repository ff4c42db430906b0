/// Splits a line into words as Apache ZooKeeper's `zkCli.sh` does. Whitespace separates words, but a word that starts
/// with a quote extends to the matching quote. Backslashes and quotes inside a word are literal, so JSON needs no
/// escaping.
package enum ShellLine {
    /// The error for a quoted word that lacks its closing quote.
    package struct OpenQuotation: Error, Equatable, Sendable {
        package let mark: Character

        package init(mark: Character) { self.mark = mark }
    }

    /// A word and its range in the line. The range is counted in characters and includes the quotes.
    package struct Word: Equatable, Sendable {
        package let text: String
        package let range: Range<Int>
        package let isClosed: Bool
    }

    /// Whether a line is empty or a comment, which begins with `#`.
    package static func isBlankOrComment(_ line: String) -> Bool { line.first { !$0.isBlank } ?? "#" == "#" }

    package static func split(_ line: String) throws(OpenQuotation) -> [String] {
        let words = words(of: Array(line))
        if let open = words.first(where: { !$0.isClosed }) {
            throw OpenQuotation(mark: Array(line)[open.range.lowerBound])
        }
        return words.map(\.text)
    }

    /// Splits a line into words. The last word may lack its closing quote.
    package static func words(of characters: [Character]) -> [Word] {
        var words: [Word] = []
        var index = 0
        while index < characters.count {
            let start = index
            let first = characters[index]
            if first.isBlank {
                index += 1
            } else if first == "\"" || first == "'" {
                let end = characters[(index + 1)...].firstIndex(of: first)
                let text = characters[(index + 1)..<(end ?? characters.count)]
                index = end.map { $0 + 1 } ?? characters.count
                words.append(Word(text: String(text), range: start..<index, isClosed: end != nil))
            } else {
                index = characters[index...].firstIndex { $0.isBlank } ?? characters.count
                words.append(Word(text: String(characters[start..<index]), range: start..<index, isClosed: true))
            }
        }
        return words
    }

    /// Quotes a word so that it is parsed as one word. A word that needs quoting but contains both kinds of quote
    /// cannot be represented, and is returned unchanged.
    package static func quote(_ word: String) -> String {
        let needsQuotes =
            word.isEmpty || word.contains(where: \.isBlank) || word.first == "\"" || word.first == "'"
        guard needsQuotes else { return word }
        if !word.contains("\"") { return "\"\(word)\"" }
        return word.contains("'") ? word : "'\(word)'"
    }
}

extension Character {
    /// Whether Java's `\s` matches this character. A no-break space therefore does not separate words.
    fileprivate var isBlank: Bool { isASCII && isWhitespace }
}
