/// The lines entered so far, and the user's position while browsing through them.
package struct LineHistory: Equatable, Sendable {
    package private(set) var lines: [String]
    /// The index of the line that is shown. `lines.count` means the new line that is being typed.
    private var position: Int
    /// The unfinished line that the user had typed before starting to browse.
    private var draft = ""

    /// How many lines are kept.
    package static let limit = 1000

    package init(_ lines: [String] = []) {
        self.lines = Array(lines.suffix(Self.limit))
        position = self.lines.count
    }

    /// Appends an entered line, unless it is blank or repeats the previous line. Returns whether it was appended.
    @discardableResult
    package mutating func add(_ line: String) -> Bool {
        defer { position = lines.count }
        guard !line.allSatisfy(\.isWhitespace), line != lines.last else { return false }
        lines.append(line)
        if lines.count > Self.limit { lines.removeFirst() }
        return true
    }

    /// Moves to the previous line and returns it, or returns `nil` at the oldest line.
    package mutating func earlier(than shown: String) -> String? {
        guard position > 0 else { return nil }
        if position == lines.count { draft = shown }
        position -= 1
        return lines[position]
    }

    /// Moves to the next line and returns it, or returns `nil` if the new, unfinished line is already shown.
    package mutating func later() -> String? {
        guard position < lines.count else { return nil }
        position += 1
        return position == lines.count ? draft : lines[position]
    }
}
