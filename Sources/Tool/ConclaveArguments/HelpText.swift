/// Lays out the help of a command.
package enum HelpText {
    /// A table with the names and the explanation of each option.
    package static func options(of command: CommandSpecification, width: Int = 120) -> String {
        options(command.options, width: width)
    }

    package static func options(_ list: [OptionSpecification], width: Int) -> String {
        let rows = list.map { option in
            let names = [option.short, option.name].compactMap(\.self).joined(separator: ", ")
            guard let value = option.value else { return (names, option.help) }
            return (option.isValueOptional ? "\(names) [\(value)]" : "\(names) \(value)", option.help)
        }
        return columns(rows, width: width)
    }

    /// Formats rows as two columns, wrapping the right column with a hanging indent.
    package static func columns(_ rows: [(String, String)], width: Int) -> String {
        let left = min(28, rows.map { $0.0.count }.max() ?? 0)
        var text = ""
        for (name, explanation) in rows {
            let lines = wrapped(explanation, width: max(20, width - left - 4))
            let padded =
                name.count > left ? name + "\n" + String(repeating: " ", count: left + 4) : pad(name, to: left + 2)
            text += "  " + padded + (lines.first ?? "") + "\n"
            for line in lines.dropFirst() { text += String(repeating: " ", count: left + 4) + line + "\n" }
        }
        return text
    }

    package static func pad(_ text: String, to width: Int) -> String {
        text + String(repeating: " ", count: max(0, width - text.count))
    }

    /// Breaks the lines of a paragraph at `width` columns.
    package static func wrap(_ text: String, width: Int) -> String {
        text.split(separator: "\n", omittingEmptySubsequences: false)
            // Indented lines are examples; they stay as they are.
            .flatMap { $0.hasPrefix("  ") ? [String($0)] : wrapped(String($0), width: width) }
            .joined(separator: "\n") + "\n"
    }

    private static func wrapped(_ text: String, width: Int) -> [String] {
        var lines: [String] = []
        var line = ""
        for word in text.split(separator: " ") {
            if !line.isEmpty, line.count + 1 + word.count > width {
                lines.append(line)
                line = ""
            }
            line += (line.isEmpty ? "" : " ") + word
        }
        if !line.isEmpty || lines.isEmpty { lines.append(line) }
        return lines
    }
}
