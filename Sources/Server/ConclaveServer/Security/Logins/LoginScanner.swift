import ConclaveIdentity
import ConclaveWire

/// Splits a JAAS login file into words and punctuation, as Java's `StreamTokenizer` does.
struct LoginScanner {
    enum Token: Equatable {
        case word(String)
        case mark(Unicode.Scalar)
    }

    private var rest: ArraySlice<Unicode.Scalar>
    private var line = 1

    private static let escapes: [Unicode.Scalar: Unicode.Scalar] = [
        "a": "\u{7}", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{B}",
    ]

    init(_ text: String) { rest = Array(text.unicodeScalars)[...] }

    func error(_ sentence: String) -> SecurityError { SecurityError("line \(line): \(sentence)") }

    /// Consumes the next token and returns `true` if it is the given punctuation mark.
    mutating func takes(_ mark: Unicode.Scalar) throws(SecurityError) -> Bool {
        var ahead = self
        guard try ahead.next() == .mark(mark) else { return false }
        self = ahead
        return true
    }

    mutating func next() throws(SecurityError) -> Token? {
        try skipBlanksAndComments()
        guard let first = rest.first else { return nil }
        if "{};=".unicodeScalars.contains(first) { return .mark(rest.removeFirst()) }
        if first == "\"" { return try word(quoted()) }
        guard first != "#" else { throw error("comments begin with //, not with #") }
        guard Self.isPlain(first) else { throw error("a value with such characters needs quotes") }
        let plain = rest.prefix { Self.isPlain($0) || "0"..."9" ~= $0 }
        rest.removeFirst(plain.count)
        return try word(String(String.UnicodeScalarView(plain)))
    }

    private func word(_ text: String) throws(SecurityError) -> Token {
        // A zero is no sign of damage here, because an escape can stand for it.
        guard !TextFile.isDamaged(text.unicodeScalars.filter { $0 != "\0" }) else { throw error(TextFile.refusal) }
        return .word(text)
    }

    private static func isPlain(_ scalar: Unicode.Scalar) -> Bool {
        guard scalar.isASCII else { return !scalar.properties.isWhitespace }
        return scalar.properties.isAlphabetic || "$_-*.".unicodeScalars.contains(scalar)
    }

    private static func endsLine(_ scalar: Unicode.Scalar) -> Bool { scalar == "\n" || scalar == "\r" }

    private mutating func quoted() throws(SecurityError) -> String {
        var text = String.UnicodeScalarView()
        rest.removeFirst()
        while let scalar = rest.popFirst(), !Self.endsLine(scalar) {
            if scalar == "\"" { return String(text) }
            guard let meant = scalar == "\\" ? escaped() : scalar else { break }
            text.append(meant)
        }
        throw error("unterminated quoted string")
    }

    /// Reads the escape sequence after a backslash: an octal code up to 377, a C escape letter such as `t`, or a
    /// literal character.
    private mutating func escaped() -> Unicode.Scalar? {
        guard let first = rest.first else { return nil }
        let digits = rest.prefix(first <= "3" ? 3 : 2).prefix { "0"..."7" ~= $0 }
        rest.removeFirst(max(1, digits.count))
        guard digits.isEmpty else { return Unicode.Scalar(digits.reduce(0) { $0 << 3 | UInt8($1.value - 0x30) }) }
        if first == "\n" { line += 1 }
        return Self.escapes[first] ?? first
    }

    private mutating func skipBlanksAndComments() throws(SecurityError) {
        while true {
            var skipped = rest.prefix { $0 <= " " || $0.properties.isWhitespace }
            if rest.starts(with: "//".unicodeScalars) {
                skipped = rest.prefix { !Self.endsLine($0) }
            } else if rest.starts(with: "/*".unicodeScalars) {
                guard let end = rest.dropFirst(2).firstRange(of: "*/".unicodeScalars) else {
                    throw error("unterminated comment")
                }
                skipped = rest[..<end.upperBound]
            }
            if skipped.isEmpty { return }
            line += String(String.UnicodeScalarView(skipped)).count(where: \.isNewline)
            rest.removeFirst(skipped.count)
        }
    }
}
