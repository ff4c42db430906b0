import ConclaveCore

/// The bytes that `config set` writes, and its warnings about them. The warnings name keys, but quote no values.
package struct SettingEdit {
    /// How many keys one warning names.
    private static let keysShown = 20

    package let bytes: [UInt8]
    package private(set) var warnings: [String] = []

    /// Replaces the whole value. `old` is empty if the value at `path` is missing or cannot be read.
    package init(replacing old: [UInt8], with new: [UInt8], at path: String) {
        bytes = new
        do {
            let document = try JSONDocument(new)
            noteRepetition(in: document)
            noteKeys(of: JSONTree(old) ?? .null, droppedBy: document.tree, "; --merge changes only the given fields")
        } catch {
            let consequence = "so subscribers that expect JSON will ignore it: \(error)"
            if JSONTree(old) != nil {
                warnings.append("the previous value of \(path) was JSON and the new one is not, \(consequence)")
            } else if error.resemblesJSON {
                warnings.append("the new value of \(path) looks like JSON but is malformed, \(consequence)")
            }
        }
    }

    /// Applies a merge patch (RFC 7386). Throws if the patch or the stored value is not JSON.
    package init(merging patch: [UInt8], into old: [UInt8], at path: String) throws {
        func parse(_ bytes: [UInt8], _ subject: String) throws -> JSONDocument {
            do { return try JSONDocument(bytes) } catch {
                throw ToolFailure("nothing is written, because \(subject) is not JSON: \(error)")
            }
        }
        let changes = try parse(patch, "VALUE")
        let stored = try parse(old.isEmpty ? Array("{}".utf8) : old, "the stored value of \(path)")
        bytes = stored.tree.merging(changes.tree).bytes
        noteRepetition(in: changes)
        noteRepetition(in: stored, "the stored value")
        if stored.hasComments { warnings.append("the comments in the stored value are not kept") }
        if changes.tree.members == nil {
            noteKeys(of: stored.tree, droppedBy: changes.tree, ", because it is no object")
        }
        // Subscribers cannot notice such a slip, because the real field is still there.
        for (added, parent) in Self.keys(of: changes.tree, missingIn: stored.tree).prefix(Self.keysShown) {
            let names = parent.reduce(stored.tree) { $0[$1] }.sortedMembers.map {
                String(decoding: $0.key, as: UTF8.self)
            }
            guard let meant = NearestName.suggestion(for: added, among: names) else { continue }
            warnings.append(
                "the key \(Self.text(parent + [added])) is new; did you mean \(Self.text(parent + [meant]))?")
        }
    }

    private mutating func noteRepetition(in document: JSONDocument, _ subject: String = "VALUE") {
        guard let (key, place) = document.repetition else { return }
        let name = Self.text([String(decoding: key, as: UTF8.self)])
        warnings.append("\(subject) repeats the key \(name) at \(place), and only its first value counts")
    }

    private mutating func noteKeys(of old: JSONTree, droppedBy new: JSONTree, _ advice: String) {
        let keys = Self.keys(of: old, missingIn: new)
        guard !keys.isEmpty else { return }
        let names = keys.prefix(Self.keysShown).map { Self.text($0.parent + [$0.name]) }.joined(separator: ", ")
        let rest = keys.count > Self.keysShown ? " and \(keys.count - Self.keysShown) more" : ""
        warnings.append("the new value drops \(names)\(rest)\(advice)")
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
