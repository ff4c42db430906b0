import ConclaveCore

/// Blocks of base64 between `-----BEGIN LABEL-----` and `-----END LABEL-----`. Source: RFC 7468.
package struct PEM {
    private let lines: [String]

    /// `nil` if no block begins in the bytes.
    package init?(_ bytes: [UInt8]) {
        // Blanks, carriage returns and a mark of byte order mean nothing.
        lines = bytes.split(separator: 0x0A).flatMap { Self.parted($0.filter { 0x21..<0x7F ~= $0 }) }
        guard lines.contains(where: { $0.hasPrefix("-----BEGIN") }) else { return nil }
    }

    /// The first private key, in the strict form that the TLS library reads; `nil` if there is none.
    package func privateKey() throws(SecurityError) -> (text: String, isEncrypted: Bool)? {
        let (begin, ending) = ("-----BEGIN", "PRIVATEKEY-----")
        guard let start = lines.firstIndex(where: { $0.hasPrefix(begin) && $0.hasSuffix(ending) }) else { return nil }
        let kind = lines[start].dropFirst(begin.count).dropLast(ending.count)
        guard let end = lines[start...].firstIndex(of: "-----END\(kind)\(ending)") else {
            throw SecurityError("its PRIVATE KEY is damaged")
        }
        let inside = lines[(start + 1)..<end].filter { !$0.isEmpty }
        // The old form names its cipher in headers.
        let headers = inside.prefix { $0.contains(":") }.map { $0.replacing(":", with: ": ") + "\n" }
        guard let key = Base64.decode(inside.dropFirst(headers.count).joined()) else {
            throw SecurityError("its PRIVATE KEY is damaged")
        }
        let label = kind.isEmpty ? "PRIVATE KEY" : "\(kind) PRIVATE KEY"
        let text = Self.text(label, key, headers: headers.isEmpty ? "" : headers.joined() + "\n")
        return (text, kind == "ENCRYPTED" || !headers.isEmpty)
    }

    /// The contents of all blocks with a label. One that is cut off is an error: the file may be half written.
    package func blocks(_ label: String) throws(SecurityError) -> [[UInt8]] {
        let word = label.filter { $0 != " " }
        var (blocks, rest) = ([[UInt8]](), lines[...])
        while let start = rest.firstIndex(of: "-----BEGIN\(word)-----") {
            guard let end = rest[start...].firstIndex(of: "-----END\(word)-----"),
                let bytes = Base64.decode(rest[(start + 1)..<end].joined())
            else { throw SecurityError("its \(label) number \(blocks.count + 1) is damaged") }
            blocks.append(bytes)
            rest = rest[end...]
        }
        return blocks
    }

    package static func text(_ label: String, _ bytes: [UInt8], headers: String = "") -> String {
        let lines = stride(from: 0, to: bytes.count, by: 48).map { Base64.encode(Array(bytes[$0...].prefix(48))) }
        return "-----BEGIN \(label)-----\n\(headers)\(lines.joined(separator: "\n"))\n-----END \(label)-----\n"
    }

    /// Where files were joined without a newline, the end of one block shares a line with what follows it.
    private static func parted(_ line: [UInt8]) -> [String] {
        let (end, dashes) = (Array("-----END".utf8), Array("-----".utf8))
        guard line.starts(with: end), let close = line.dropFirst(end.count).firstRange(of: dashes) else {
            return [String(decoding: line, as: UTF8.self)]
        }
        return [line[..<close.upperBound], line[close.upperBound...]].map { String(decoding: $0, as: UTF8.self) }
    }
}
