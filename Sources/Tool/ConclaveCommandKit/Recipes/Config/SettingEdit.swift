import ConclaveCore

/// The bytes that `config set` writes, and its warnings about them. The warnings name keys, but quote no values.
package struct SettingEdit {
    /// How many keys one warning names.
    private static let keysShown = 20

    package let bytes: [UInt8]
    package private(set) var warnings: [String] = []

    /// Replaces the whole value. `old` is empty if the value at `path` is missing or cannot be read. Throws if the new
    /// value is JSON that repeats a key.
    package init(replacing old: [UInt8], with new: [UInt8], at path: String) throws {
        bytes = new
        let document: JSONDocument
        do { document = try JSONDocument(new) } catch {
            let consequence = "so subscribers that expect JSON will ignore it: \(error)"
            if JSONTree(old) != nil {
                warnings.append("the previous value of \(path) was JSON and the new one is not, \(consequence)")
            } else if error.resemblesJSON {
                warnings.append("the new value of \(path) looks like JSON but is malformed, \(consequence)")
            }
            return
        }
        try Self.refuseRepetition(in: document)
        note(
            "drops", Self.keys(of: JSONTree(old) ?? .null, missingIn: document.tree()),
            "; --merge changes only the given fields")
    }

    /// Applies a merge patch (RFC 7386). Throws if the patch or the stored value is not JSON, or if the patch repeats a
    /// key.
    package init(merging patch: [UInt8], into old: [UInt8], at path: String) throws {
        func parse(_ bytes: [UInt8], _ subject: String) throws -> JSONDocument {
            do { return try JSONDocument(bytes) } catch {
                throw ToolFailure("nothing is written, because \(subject) is not JSON: \(error)")
            }
        }
        let changes = try parse(patch, "VALUE")
        let stored = try parse(old.isEmpty ? Array("{}".utf8) : old, "the stored value of \(path)")
        let (before, changed) = (stored.tree(), changes.tree())
        let merged = before.merging(changed)
        bytes = merged.bytes
        try Self.refuseRepetition(in: changes)
        if let repetition = Self.repetition(in: stored) {
            warnings.append("the stored value \(repetition), and only its first value is kept")
        }
        if stored.hasComments { warnings.append("the comments in the stored value are not kept") }
        let replaced = Self.keys(of: before, missingIn: merged).filter { key in
            key.parent.reduce(changed) { $0[$1] }.members == nil
        }
        note("drops", replaced, ", because it replaces their object")
        // Subscribers cannot notice a wrong name, because the real field is still there.
        note("adds", Self.keys(of: merged, missingIn: before), "")
    }

    /// Conclave reads the first value of a repeated key, and most other parsers read the last.
    private static func refuseRepetition(in document: JSONDocument) throws {
        if let text = repetition(in: document) { throw ToolFailure("nothing is written, because VALUE \(text)") }
    }

    private static func repetition(in document: JSONDocument) -> String? {
        document.repetition.map { "repeats the key \(text([String(decoding: $0.key, as: UTF8.self)])) at \($0.place)" }
    }

    private mutating func note(_ verb: String, _ keys: [(name: String, parent: [String])], _ advice: String) {
        guard !keys.isEmpty else { return }
        let names = keys.prefix(Self.keysShown).map { Self.text($0.parent + [$0.name]) }.joined(separator: ", ")
        let rest = keys.count > Self.keysShown ? " and \(keys.count - Self.keysShown) more" : ""
        warnings.append("the new value \(verb) \(names)\(rest)\(advice)")
    }

    /// Returns the keys of `tree`, at any depth outside lists, that `other` lacks.
    private static func keys(
        of tree: JSONTree, missingIn other: JSONTree, below parent: [String] = []
    ) -> [(name: String, parent: [String])] {
        tree.sortedMembers.flatMap { key, value in
            let name = String(decoding: key, as: UTF8.self)
            return other.members?[key].map { keys(of: value, missingIn: $0, below: parent + [name]) } ?? [
                (name, parent)
            ]
        }
    }

    private static func text(_ path: [String]) -> String {
        "\"\(String(path.joined(separator: ".").prefix(200)).visible())\""
    }
}
