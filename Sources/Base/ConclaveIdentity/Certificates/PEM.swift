import ConclaveCore

/// Blocks of base64 between `-----BEGIN LABEL-----` and `-----END LABEL-----`. Source: RFC 7468.
package struct PEM {
    private let lines: [String]

    /// Parses a PEM file. Returns `nil` if it has no `-----BEGIN` line.
    package init?(_ bytes: [UInt8]) {
        // Discard spaces, carriage returns and any byte order mark.
        lines = bytes.split(separator: 0x0A).flatMap { Self.splitAfterEndMarker($0.filter { 0x21..<0x7F ~= $0 }) }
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
        // The legacy format for encrypted keys names its cipher in header lines before the Base64 data.
        let headers = inside.prefix { $0.contains(":") }.map { $0.replacing(":", with: ": ") + "\n" }
        guard let key = Base64.decode(inside.dropFirst(headers.count).joined()) else {
            throw SecurityError("its PRIVATE KEY is damaged")
        }
        let label = kind.isEmpty ? "PRIVATE KEY" : "\(kind) PRIVATE KEY"
        let text = Self.text(label, key, headers: headers.isEmpty ? "" : headers.joined() + "\n")
        return (text, kind == "ENCRYPTED" || !headers.isEmpty)
    }

    /// Returns the decoded contents of all blocks with this label. A truncated block is an error, because the file may
    /// be only partly written.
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

    /// Splits a line after its `-----END …-----` marker. If files were concatenated without a newline, the next block
    /// starts on that same line.
    private static func splitAfterEndMarker(_ line: [UInt8]) -> [String] {
        let (end, dashes) = (Array("-----END".utf8), Array("-----".utf8))
        guard line.starts(with: end), let close = line.dropFirst(end.count).firstRange(of: dashes) else {
            return [String(decoding: line, as: UTF8.self)]
        }
        return [line[..<close.upperBound], line[close.upperBound...]].map { String(decoding: $0, as: UTF8.self) }
    }
}
