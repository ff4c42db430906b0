import ConclaveArguments

/// Splits input into lines that end in LF or CRLF, and removes UTF-8's byte order mark. Lines are returned as
/// ``ByteText``, so bytes that are not UTF-8 pass through unchanged.
package struct LineSplitter: Sendable {
    private var pending: [UInt8] = []
    private var isFirstLine = true
    /// Whether the first line began with UTF-16's byte order mark, in which case the lines are cut in wrong places.
    package private(set) var isUTF16 = false

    package init() {}

    /// The number of buffered bytes in the incomplete last line.
    package var pendingCount: Int { pending.count }

    /// Appends a chunk and returns the lines that it completes. Pass `nil` at the end of the input to get an
    /// unterminated last line.
    package mutating func take(_ piece: [UInt8]?) -> [String] {
        guard let piece else { return pending.isEmpty ? [] : [takeLine()] }
        var lines: [String] = []
        for (index, part) in piece.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated() {
            if index > 0 { lines.append(takeLine()) }
            pending += part
        }
        return lines
    }

    private mutating func takeLine() -> String {
        defer { pending.removeAll(keepingCapacity: true) }
        if isFirstLine { isUTF16 = pending.starts(with: [0xFF, 0xFE]) || pending.starts(with: [0xFE, 0xFF]) }
        isFirstLine = false
        // Strip a byte order mark from every line, because the input may be several concatenated files.
        var bytes = pending.dropFirst(pending.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
        while bytes.last == UInt8(ascii: "\r") { bytes.removeLast() }
        return ByteText.text(bytes)
    }
}
