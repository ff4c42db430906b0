/// The result of parsing JSON as people write it, in linear time.
///
/// The parser accepts `//` and `/* */` comments. Like `JSONDecoder`, it also accepts a byte order mark, UTF-16 and
/// trailing commas, and takes the first of several members with the same key.
///
/// The result is a flat list of tokens, which a decoder can read without allocating anything for a value. A list or an
/// object is followed by its contents, and a member is its key followed by its value:
///
/// ```
/// {"a": [1, 2], "b": null}     object  "a"  array  1  2  "b"  null
/// ```
package struct JSONDocument: Sendable {
    /// The place and the reason of a refusal. The text quotes nothing from the document.
    package struct SyntaxError: Error, CustomStringConvertible {
        package let description: String
        /// Whether the text begins like an object or a list, so that its author probably meant it to be JSON.
        package let resemblesJSON: Bool
    }

    /// A value, or the key of a member.
    package struct Token: Sendable {
        package enum Kind: Sendable { case literal, string, array, object }

        package let kind: Kind
        /// Where the token is written in ``JSONDocument/text``.
        package let source: Range<Int>
        /// Where the text has the token's content, which for a string is without quotes and escapes.
        package let content: Range<Int>
        /// The index of the first token after this one and its contents.
        package let end: Int
    }

    /// How deeply objects and lists may be nested.
    package static let depthLimit = 128

    /// The document in UTF-8, followed by the content of the strings that have escapes.
    package let text: [UInt8]
    /// The tokens, of which the first is the document's value. A member that repeats a key has none.
    package let tokens: [Token]
    package let hasComments: Bool
    /// The first key that repeats an earlier key of its object, and its line and column.
    package let repetition: (key: [UInt8], place: String)?

    package init(_ document: [UInt8], depthLimit: Int = Self.depthLimit) throws(SyntaxError) {
        var parser = Parser(Self.utf8(of: document).map { Array($0) } ?? document, depthLimit: depthLimit)
        try parser.document()
        (text, tokens, hasComments, repetition) = (parser.text, parser.tokens, parser.hasComments, parser.repetition)
    }

    /// Builds the tree of the value that begins at a token, by default of the whole document. Cost: O(n).
    package func tree(at index: Int = 0) -> JSONTree {
        let token = tokens[index]
        switch token.kind {
        case .literal: return .literal(bytes(at: index))
        case .string:
            let hasEscapes = token.content.lowerBound >= token.source.upperBound
            return .string(bytes(at: index), .init(quoted: hasEscapes ? Array(text[token.source]) : nil))
        case .array: return .array(entries(of: index).map { tree(at: $0) })
        case .object:
            let keys = entries(of: index)
            var members = JSONTree.Members(minimumCapacity: keys.count)
            for key in keys { members[bytes(at: key)] = tree(at: key + 1) }
            return .object(members)
        }
    }

    /// Returns the indices of a list's elements, or of an object's keys. Each key is followed by its value.
    package func entries(of index: Int) -> [Int] {
        let (keyTokens, end) = (tokens[index].kind == .object ? 1 : 0, tokens[index].end)
        var (entries, next) = ([Int](), index + 1)
        entries.reserveCapacity(min(end - next, 8))
        while next < end {
            entries.append(next)
            next = tokens[next + keyTokens].end
        }
        return entries
    }

    /// The content of a string, or the text of a literal.
    package func bytes(at index: Int) -> [UInt8] { Array(text[tokens[index].content]) }

    /// The same as ``bytes(at:)``, as text.
    package func string(at index: Int) -> String { String(decoding: text[tokens[index].content], as: UTF8.self) }

    /// Returns a document as UTF-8 without a byte order mark. JSON begins with an ASCII character, so a zero among the
    /// first two bytes reveals UTF-16. Stored settings may be in UTF-16, because `JSONDecoder` reads it.
    private static func utf8(of document: [UInt8]) -> ArraySlice<UInt8>? {
        var text = document
        let isBigEndian = document.starts(with: [0xFE, 0xFF]) || document.first == 0
        if isBigEndian || document.starts(with: [0xFF, 0xFE]) || document.dropFirst().first == 0 {
            guard document.count.isMultiple(of: 2) else { return nil }
            let units = stride(from: 0, to: document.count, by: 2).map { index -> UInt16 in
                let unit = UInt16(document[index]) << 8 | UInt16(document[index + 1])
                return isBigEndian ? unit : unit.byteSwapped
            }
            guard let string = String(validating: units, as: UTF16.self) else { return nil }
            text = Array(string.utf8)
        }
        return text.dropFirst(text.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
    }
}

extension [UInt8] {
    /// Compares two parts of the array. The result is negative if the first comes first, and zero if they are equal.
    fileprivate func compare(_ first: Range<Int>, _ second: Range<Int>) -> Int {
        for (left, right) in zip(first, second) where self[left] != self[right] {
            return Int(self[left]) - Int(self[right])
        }
        return first.count - second.count
    }
}

/// A recursive descent parser. Each method consumes what it parses.
private struct Parser {
    typealias Failure = JSONDocument.SyntaxError

    private(set) var hasComments = false
    private(set) var repetition: (key: [UInt8], place: String)?
    private(set) var text: [UInt8]
    private(set) var tokens: [JSONDocument.Token] = []
    /// The length of the document, without the unescaped strings that are appended to it.
    private let length: Int
    private let depthLimit: Int
    private var index = 0
    private var resemblesJSON = false

    /// The keys of a larger object are looked up in a set, instead of being compared one by one.
    private static let comparedKeys = 16

    init(_ text: [UInt8], depthLimit: Int) { (self.text, self.depthLimit, length) = (text, depthLimit, text.count) }

    mutating func document() throws(Failure) {
        try value(depth: 0)
        try skipBlanks()
        guard next == nil else { throw failure("there is text after the end of the value") }
    }

    private var next: UInt8? { index < length ? text[index] : nil }

    private mutating func pop() -> UInt8? {
        guard let next else { return nil }
        index += 1
        return next
    }

    private mutating func take(_ mark: Unicode.Scalar) -> Bool { next == UInt8(ascii: mark) && pop() != nil }

    private mutating func take(word: String) -> Bool {
        guard next == word.utf8.first, text[index..<length].starts(with: word.utf8) else { return false }
        index += word.utf8.count
        return true
    }

    private mutating func takeAfterBlanks(_ mark: Unicode.Scalar) throws(Failure) -> Bool {
        try skipBlanks()
        return take(mark)
    }

    private mutating func skipBlanks() throws(Failure) {
        while true {
            while let next, next == 0x20 || next == 0x09 || next == 0x0A || next == 0x0D { index += 1 }
            guard next == UInt8(ascii: "/") else { return }
            let start = index
            if take(word: "//") {
                while let next, next != 0x0A, next != 0x0D { index += 1 }
            } else if take(word: "/*") {
                while !take(word: "*/") { if pop() == nil { throw failure("the comment is not closed", at: start) } }
            } else {
                return
            }
            hasComments = true
        }
    }

    /// Describes an offset as an editor would. Columns count Unicode scalars.
    private func place(_ offset: Int) -> String {
        var (line, column, last) = (1, 1, UInt8(0))
        for byte in text[..<offset] {
            if byte == 0x0D || byte == 0x0A && last != 0x0D { (line, column) = (line + 1, 1) }
            if byte != 0x0D, byte != 0x0A, byte & 0xC0 != 0x80 { column += 1 }
            last = byte
        }
        return "line \(line), column \(column)"
    }

    private func failure(_ reason: String, at offset: Int? = nil) -> Failure {
        Failure(description: "at \(place(offset ?? index)), \(reason)", resemblesJSON: resemblesJSON)
    }

    /// Returns the token for the text from `start` to the current position.
    private func token(_ kind: JSONDocument.Token.Kind, from start: Int, end: Int) -> JSONDocument.Token {
        .init(kind: kind, source: start..<index, content: start..<index, end: end)
    }

    private mutating func value(depth: Int) throws(Failure) {
        try skipBlanks()
        let (start, place) = (index, tokens.count)
        if take("{") || take("[") {
            let isObject = text[start] == UInt8(ascii: "{")
            // A letter after a bracket suggests a section of an INI or TOML file.
            if depth == 0 { resemblesJSON = isObject || !(0x61...0x7A).contains((next ?? 0) | 0x20) }
            guard depth < depthLimit else { throw failure("the nesting exceeds \(depthLimit) levels", at: start) }
            // This token keeps the place in front of the contents.
            tokens.append(token(.literal, from: start, end: place))
            if isObject { try members(depth: depth + 1) } else { try elements(depth: depth + 1) }
            let whole = token(isObject ? .object : .array, from: start, end: tokens.count)
            return tokens[place] = whole
        }
        if take("\"") { return try string() }
        guard take(word: "true") || take(word: "false") || take(word: "null") || number() else {
            throw failure("a JSON value is expected", at: start)
        }
        tokens.append(token(.literal, from: start, end: place + 1))
    }

    private mutating func members(depth: Int) throws(Failure) {
        var keys = Keys(first: tokens.count)
        while try !takeAfterBlanks("}") {
            let (start, key) = (index, tokens.count)
            guard take("\"") else { throw failure("a key in double quotes or } is expected") }
            try string()
            guard try takeAfterBlanks(":") else { throw failure("a colon is expected") }
            try value(depth: depth)
            if !insert(key, into: &keys) {
                if repetition == nil { repetition = (Array(text[tokens[key].content]), place(start)) }
                tokens.removeSubrange(key...)
            }
            try separator(before: "}")
        }
    }

    /// The keys that an object has had so far, as indices of tokens.
    private struct Keys {
        let first: Int
        var count = 0
        /// The key that comes last in the order of bytes. Encoders sort the keys, so a new key mostly follows it.
        var highest: Int?
        var names: Set<NodeName>?
    }

    /// Adds a key, and returns `false` if the object has it already.
    private func insert(_ key: Int, into keys: inout Keys) -> Bool {
        func name(_ key: Int) -> NodeName { NodeName(String(decoding: text[tokens[key].content], as: UTF8.self)) }
        let content = tokens[key].content
        keys.count += 1
        if keys.highest.map({ text.compare(tokens[$0].content, content) < 0 }) ?? true {
            keys.highest = key
            keys.names?.insert(name(key))
            return true
        }
        if let isNew = keys.names?.insert(name(key)).inserted { return isNew }
        let earlier = sequence(first: keys.first) { [tokens] in tokens[$0 + 1].end < key ? tokens[$0 + 1].end : nil }
        guard keys.count > Self.comparedKeys else {
            return !earlier.contains { text.compare(tokens[$0].content, content) == 0 }
        }
        keys.names = Set(earlier.map(name))
        return keys.names?.insert(name(key)).inserted == true
    }

    private mutating func elements(depth: Int) throws(Failure) {
        while try !takeAfterBlanks("]") {
            try value(depth: depth)
            try separator(before: "]")
        }
    }

    private mutating func separator(before end: Unicode.Scalar) throws(Failure) {
        guard try takeAfterBlanks(",") || next == UInt8(ascii: end) else {
            throw failure("a comma or \(end) is expected")
        }
    }

    private mutating func number() -> Bool {
        _ = take("-")
        guard take("0") || digits() else { return false }
        if take("."), !digits() { return false }
        guard take("e") || take("E") else { return true }
        _ = take("+") || take("-")
        return digits()
    }

    private mutating func digits() -> Bool {
        let start = index
        while let next, next >= 0x30, next <= 0x39 { index += 1 }
        return index > start
    }

    /// Parses a string whose opening quote has been consumed.
    private mutating func string() throws(Failure) {
        let (quote, unescaped) = (index - 1, text.count)
        // The bitwise union of all bytes, which shows whether they are ASCII.
        var bits: UInt8 = 0
        while true {
            let start = index
            while let next, next >= 0x20, next != UInt8(ascii: "\""), next != UInt8(ascii: "\\") {
                (index, bits) = (index + 1, bits | next)
            }
            if start > quote + 1 || next != UInt8(ascii: "\"") {
                for place in start..<index { text.append(text[place]) }
            }
            if take("\"") { break }
            let backslash = index
            guard take("\\") else { throw failure("the string is not closed, or has a control character", at: quote) }
            guard let scalar = escape() else { throw failure("the escape is not valid", at: backslash) }
            text += String(scalar).utf8
        }
        let content = text.count > unescaped ? unescaped..<text.count : quote + 1..<index - 1
        guard bits < 0x80 || String(validating: text[content], as: UTF8.self) != nil else {
            throw failure("the string is not UTF-8", at: quote)
        }
        tokens.append(.init(kind: .string, source: quote..<index, content: content, end: tokens.count + 1))
    }

    /// Parses what follows a backslash, and the second escape of a surrogate pair.
    private mutating func escape() -> Unicode.Scalar? {
        if take("/") { return "/" }
        guard take("u") else {
            let letter = pop()
            return JSONTree.escapes.first { $0.1 == letter }.map { Unicode.Scalar($0.0) }
        }
        guard let first = codeUnit() else { return nil }
        guard (0xD800..<0xDC00).contains(first) else { return Unicode.Scalar(first) }
        guard take(word: "\\u"), let second = codeUnit(), (0xDC00..<0xE000).contains(second) else { return nil }
        let offset: UInt32 = (first - 0xD800) << 10 | (second - 0xDC00)
        return Unicode.Scalar(0x10000 + offset)
    }

    private mutating func codeUnit() -> UInt32? {
        var unit: UInt32 = 0
        for _ in 0..<4 {
            guard let byte = pop(), let digit = Character(Unicode.Scalar(byte)).hexDigitValue else {
                return nil
            }
            unit = unit << 4 | UInt32(digit)
        }
        return unit
    }
}
