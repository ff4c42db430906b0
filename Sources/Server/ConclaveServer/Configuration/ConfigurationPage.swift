/// Generates the reference of configuration keys from the same tables that the parser uses.
package enum ConfigurationPage {
    /// The table for terminal output, with the name, default and description of every key.
    package static var rows: [[String]] {
        var rows: [[String]] = []
        for section in ConfigurationKey.sections {
            rows.append([section.title])
            rows += section.keys.map { ["  " + title(of: $0), plain($0.standard), plain($0.meaning)] }
            rows.append([""])
        }
        rows.append([withoutEffect])
        return rows + ConfigurationKey.withoutEffect.map { ["  " + title(of: $0), "", $0.meaning] }
    }

    /// Removes Markdown backticks and a trailing link from a description.
    private static func plain(_ text: String) -> String {
        String(text.split(separator: "; see [", maxSplits: 1).first ?? "").replacing("`", with: "")
    }

    /// Returns the displayed name of a key. A prefix that matches many keys gets a trailing `*`.
    private static func title(of key: ConfigurationKey) -> String {
        key.name.hasSuffix(".") ? key.name + "*" : key.name
    }

    // MARK: The page of the manual

    private static let withoutEffect = "Accepted without effect"
    private static let otherNames = "Other names in the guide"

    /// The page `ConfigurationKeys.md` of the manual, line by line.
    package static var markdown: [String] {
        let titles = ["Form of the file"] + ConfigurationKey.sections.map(\.title) + [withoutEffect, otherNames]
        var lines =
            head + titles.map { "- [\($0)](#\($0.lowercased().split(separator: " ").joined(separator: "-")))" } + form
        for section in ConfigurationKey.sections {
            lines += heading(section.title)
            if let text = introductions[section.title] { lines += [text, ""] }
            lines += ["| Key | Default | Means |", "|---|---|---|"]
            if section.title == "Ensembles" {
                lines.append(
                    "| `server.N`, `group.N`, `weight.N` | | the members; see "
                        + "[Ensembles](../operations/Ensembles.md) |")
            }
            lines += section.keys.map {
                "| `\(title(of: $0))`\($0.protection == nil ? "" : " (protects)") | \($0.standard) | \($0.meaning) |"
            }
        }
        lines += heading(withoutEffect)
        lines += [
            "A server accepts these keys but logs a warning for each, unless the value disables the feature, "
                + "as `false` does.",
            "",
            "| Keys | What happens instead |", "|---|---|",
        ]
        lines += rows(of: ConfigurationKey.withoutEffect)
        lines += heading(otherNames)
        lines += [
            "Apache's guide lists some keys under names that neither Apache's server nor Conclave accepts. "
                + "Conclave warns about these names.",
            "",
            "| In the guide | The key |", "|---|---|",
        ]
        return lines + ConfigurationKey.misnamed.sorted { $0.key < $1.key }.map { "| `\($0.key)` | `\($0.value)` |" }
    }

    private static let head = [
        "# Configuration keys", "", "[Manual](../README.md) › Reference", "",
        "Every key of a server's configuration file.", "",
        "The file has the form of Apache ZooKeeper's `zoo.cfg`: `key=value`, comments begin with `#`. These are all keys of Apache",
        "ZooKeeper 3.9's administrator's guide and all keys of Conclave. A server names each line that has no effect, and suggests the",
        "right key for one that it does not know.", "",
        "`conclave keys` prints the same tables. Each key is also an [environment variable](EnvironmentVariables.md).",
        "",
    ]

    private static let form = [
        "", "A program that starts a server itself passes the same keys to `ServerConfiguration.parse(text:file:)`.",
        "",
        "## Form of the file", "", "| The file | Means |", "|---|---|",
        "| a key twice | The last line wins. |",
        "| `zookeeper.` in front of a key, as Apache's Java properties have it | The same key, unless the file also has the key without the prefix. "
            + "`skipACL`, `forceSync` and `leaderServes` have no effect with the prefix. |",
        "| quotes around a value, or a trailing comment | They are removed, with a warning. |",
        "| quotes or a comment in `dataDir` | If Apache's server has created a folder whose name includes "
            + "them, that folder is used. |",
        "| a key or value that is not UTF-8 | The server does not start. |",
        "| an invalid value | The server does not start. For a key that Apache reads as a Java property, such as `snapCount`, it "
            + "warns and uses the default instead, even if quotes or a comment make the value invalid. |",
        "| a misspelt key or an invalid value, where the table says *protects* | The server "
            + "[does not start](../internals/SecurityInternals.md#settings-that-protect). |",
    ]

    private static let introductions = [
        "Limits": "[Limits](Limits.md) lists the limits themselves. These keys change them.",
        "Ensembles":
            "A server is a member of an ensemble if its file lists more than one voter, or if `standaloneEnabled=false`.",
    ]

    private static func heading(_ title: String) -> [String] { ["", "## \(title)", ""] }

    /// Returns Markdown table rows for ignored keys. Keys with the same reason share a row.
    private static func rows(of keys: [ConfigurationKey]) -> [String] {
        var reasons: [String] = []
        var names: [String: [String]] = [:]
        for key in keys {
            if names[key.meaning] == nil { reasons.append(key.meaning) }
            names[key.meaning, default: []].append("`\(title(of: key))`")
        }
        return reasons.map { "| \(names[$0, default: []].joined(separator: ", ")) | \(sentence($0)) |" }
    }

    /// Turns a reason into a Markdown sentence: capitalises it, adds a full stop, and formats key names as code.
    private static func sentence(_ reason: String) -> String {
        let words = reason.split(separator: " ").map { word -> String in
            let name = word.filter { $0 != "," && $0 != ";" && $0 != ":" }
            let isKey = ConfigurationKey.all.contains { $0.name == name.prefix { $0 != "=" } }
            return isKey ? "`\(name)`" + word.dropFirst(name.count) : String(word)
        }
        let text = words.joined(separator: " ")
        return text.prefix(1).uppercased() + text.dropFirst() + "."
    }
}
