/// A word or a punctuation character of Swift source.
struct Token {
    let text: String
    /// Counted from 0.
    let line: Int

    /// Leaves out comments and the text of string literals, but keeps interpolations. Regex literals are read as code.
    static func all(in source: String) -> [Token] {
        var lexer = Lexer(source)
        lexer.readCode(isInterpolation: false)
        return lexer.tokens
    }
}

private struct Lexer {
    private(set) var tokens: [Token] = []
    private let bytes: [UInt8]
    private var index = 0
    private var line = 0

    private static let newline = UInt8(ascii: "\n")
    private static let space = UInt8(ascii: " ")
    private static let slash = UInt8(ascii: "/")
    private static let backslash = UInt8(ascii: "\\")
    private static let quote = UInt8(ascii: "\"")
    private static let hash = UInt8(ascii: "#")
    /// By byte. Backticks belong to the word, so that an escaped keyword is none.
    private static let isInWord = (0...UInt8.max).map { byte in
        let character = Character(Unicode.Scalar(byte))
        return !character.isASCII || character.isLetter || character.isNumber || "_`@".contains(character)
    }

    /// The added newline ends the last word or comment.
    init(_ source: String) { bytes = Array(source.utf8) + [Self.newline] }

    mutating func readCode(isInterpolation: Bool) {
        var depth = 0
        while index < bytes.count {
            let byte = bytes[index]
            if byte <= Self.space {
                advance()
            } else if byte == Self.slash, bytes[index + 1] == Self.slash {
                while bytes[index] != Self.newline { index += 1 }
            } else if byte != Self.quote && byte != Self.hash || !readString() {
                let text = readWord()
                if isInterpolation, text == "(" { depth += 1 }
                if isInterpolation, text == ")" { depth -= 1 }
                if isInterpolation, depth < 0 { return }
                tokens.append(Token(text: text, line: line))
            }
        }
    }

    private mutating func readWord() -> String {
        let start = index
        while Self.isInWord[Int(bytes[index])] { index += 1 }
        if index == start { index += 1 }
        let word = String(decoding: bytes[start..<index], as: UTF8.self)
        return (word == "try" || word == "as") && skip("!") ? word + "!" : word
    }

    /// A literal becomes a pair of parentheses around its interpolations.
    /// - Returns: whether one begins here.
    private mutating func readString() -> Bool {
        let hashes = String(decoding: bytes[index...].prefix { $0 == Self.hash }, as: UTF8.self)
        guard let quotes = ["\"\"\"", "\""].first(where: { skip(hashes + $0) }) else { return false }
        tokens.append(Token(text: "(", line: line))
        while index < bytes.count {
            if bytes[index] == Self.quote, skip(quotes + hashes) {
                tokens.append(Token(text: ")", line: line))
                break
            }
            if bytes[index] == Self.backslash, skip("\\" + hashes), skip("(") {
                readCode(isInterpolation: true)
            } else {
                advance()
            }
        }
        return true
    }

    private mutating func advance() {
        if bytes[index] == Self.newline { line += 1 }
        index += 1
    }

    private mutating func skip(_ text: String) -> Bool {
        guard bytes[index...].starts(with: text.utf8) else { return false }
        index += text.utf8.count
        return true
    }
}
