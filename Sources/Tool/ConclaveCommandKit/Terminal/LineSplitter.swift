import ConclaveArguments

/// Cuts input into lines, as Unix and Windows save them: with LF or CRLF, in UTF-8 with or without a byte order mark, or in
/// UTF-16 with one. Lines are ``ByteText``, so other encodings pass unchanged.
package struct LineSplitter: Sendable {
    private enum Encoding {
        case bytes
        case utf16(isBigEndian: Bool)

        var width: Int { if case .bytes = self { 1 } else { 2 } }
    }

    /// `nil` until the first bytes have told.
    private var encoding: Encoding?
    private var pending: [UInt8] = []
    /// So many of them contain no end of a line.
    private var searched = 0
    /// `false` once there was a line that is not the UTF-16 that was announced.
    package private(set) var isSound = true

    package init() {}

    /// The bytes of the line that has not ended yet.
    package var pendingCount: Int { pending.count }

    /// The lines that a piece completes; at the end (`nil`) what is left over.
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
            // UTF-32 begins with the same mark, and shows by its zeros.
            if text == nil || !range.count.isMultiple(of: 2) || units.contains(0) { isSound = false }
            bytes = ArraySlice((text ?? "").utf8)
        }
        // In any line: files may have been joined.
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { bytes.removeFirst(3) }
        while bytes.last == UInt8(ascii: "\r") { bytes.removeLast() }
        return ByteText.text(bytes)
    }
}
