import ConclaveCore

extension LineEditor {
    /// The prompt's text and its width in columns, which does not count escape sequences.
    package struct Prompt: Equatable, Sendable {
        package let text: String
        package let columns: Int

        package init(_ text: String, columns: Int? = nil) {
            self.text = text
            self.columns = columns ?? TextWidth.columns(text)
        }
    }

    /// Returns the terminal output that redraws the line on the current row and positions the cursor.
    ///
    /// A line that is too long for the row is shown in part, around the cursor.
    package func drawing(prompt: Prompt, width: Int) -> String {
        let room = max(8, width - prompt.columns - 1)
        let (visible, column) = window(room: room)
        var text = "\r" + prompt.text + visible + "\u{1B}[K\r"
        let target = prompt.columns + column
        if target > 0 { text += "\u{1B}[\(target)C" }
        return text
    }

    /// The part of the line that fits, and the column of the cursor within it.
    private func window(room: Int) -> (text: String, column: Int) {
        let widths = characters.map(TextWidth.columns)
        var start = cursor
        var before = 0
        // Reserve up to a third of the width for the text after the cursor.
        let reserve = widths[cursor...].reduce(0, +) > room / 3 ? room / 3 : widths[cursor...].reduce(0, +)
        while start > 0, before + widths[start - 1] <= room - reserve {
            start -= 1
            before += widths[start]
        }
        var end = cursor
        var total = before
        while end < characters.count, total + widths[end] <= room {
            total += widths[end]
            end += 1
        }
        return (String(characters[start..<end]).visible(), before)
    }
}
