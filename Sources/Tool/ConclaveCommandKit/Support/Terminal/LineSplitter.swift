import ConclaveArguments

/// Splits input into lines that end in LF or CRLF. It accepts UTF-8 with or without a byte order mark, and UTF-16 with
/// a byte order mark. Lines are returned as ``ByteText``, so other encodings pass through unchanged.
package struct LineSplitter: Sendable {
    private enum Encoding {
        case bytes
        case utf16(isBigEndian: Bool)

        var width: Int { if case .bytes = self { 1 } else { 2 } }
    }

    /// The input's encoding, or `nil` until enough bytes have arrived to detect it.
    private var encoding: Encoding?
    private var pending: [UInt8] = []
    /// The number of bytes at the start of `pending` that are known to contain no newline.
    private var searched = 0
    /// Becomes `false` if input with a UTF-16 byte order mark contains a line that is not valid UTF-16.
    package private(set) var isSound = true

    package init() {}

    /// The number of buffered bytes in the incomplete last line.
    package var pendingCount: Int { pending.count }

    /// Appends a chunk and returns the lines that it completes. Pass `nil` at the end of the input to get an
    /// unterminated last line.
    package mutating func take(_ piece: [UInt8]?) -> [String] {
        pending += piece ?? []
        if encoding == nil, piece != nil, pending.count < 2, pending.first ?? 0xFF >= 0xFE { return [] }
        let encoding = encoding ?? Self.encoding(of: pending)
        self.encoding = encoding
        var (lines, start) = ([String](), 0)
        while searched + encoding.width <= pending.count {
            if unit(at: searched, encoding) == 0x0A {
                lines.append(line(start..<searched, encoding))
                start = searched + encoding.width
            }
            searched += encoding.width
        }
        if piece == nil, start < pending.count {
            lines.append(line(start..<pending.count, encoding))
            (start, searched) = (pending.count, pending.count)
        }
        pending.removeFirst(start)
        searched -= start
        return lines
    }

    private static func encoding(of head: [UInt8]) -> Encoding {
        if head.starts(with: [0xFF, 0xFE]) { return .utf16(isBigEndian: false) }
        return head.starts(with: [0xFE, 0xFF]) ? .utf16(isBigEndian: true) : .bytes
    }

    private func unit(at index: Int, _ encoding: Encoding) -> UInt16 {
        guard case .utf16(let isBigEndian) = encoding else { return UInt16(pending[index]) }
        let unit = UInt16(pending[index]) << 8 | UInt16(pending[index + 1])
        return isBigEndian ? unit : unit.byteSwapped
    }

    private mutating func line(_ range: Range<Int>, _ encoding: Encoding) -> String {
        var bytes = pending[range]
        if case .utf16 = encoding {
            let units = stride(from: range.lowerBound, to: range.upperBound - 1, by: 2).map { unit(at: $0, encoding) }
            let text = String(validating: units, as: UTF16.self)
            // Reject zero code units too. They indicate UTF-32, whose byte order mark starts with the same bytes.
            if text == nil || !range.count.isMultiple(of: 2) || units.contains(0) { isSound = false }
            bytes = ArraySlice((text ?? "").utf8)
        }
        // Strip a byte order mark from every line, because the input may be several concatenated files.
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { bytes.removeFirst(3) }
        while bytes.last == UInt8(ascii: "\r") { bytes.removeLast() }
        return ByteText.text(bytes)
    }
}
