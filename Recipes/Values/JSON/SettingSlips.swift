import ConclaveClient
import ConclaveCore

/// Finds what the author of a setting has typed without effect, although the setting decodes.
///
/// A deploy that adds a field causes either a missing field or an unread key, so only a pair of the two is a slip.
/// `Codable` also leaves out every field that is `nil`. A missing field without a default is therefore paired only with
/// a key of almost the same name.
struct SettingSlips {
    /// What an object lacks, and what it has in vain. The elements of a list mostly have the same gap.
    private struct Gap: Hashable {
        let missing: [[UInt8]]
        /// The missing fields that the default supplies.
        let supplied: [[UInt8]]
        let unread: [[UInt8]]
    }

    /// How many fields, and how many keys, one warning names.
    private static let namesShown = 8

    private let document: JSONDocument
    /// The paths of the objects that have each gap. Only a warning needs them, so they are computed then.
    private var gaps: [Gap: [() -> String]] = [:]
    /// Whether the repeated key is a field's name. The key of a dictionary is data, which no warning may quote.
    private var repeatsField = false

    /// Compares a document with what `decoder` has asked for.
    init(_ document: JSONDocument, readBy decoder: TreeDecoder) {
        self.document = document
        visit(decoder)
    }

    /// Compares a document with `known`, the encoding of its value, for a type that uses a decoder of its own.
    init(_ document: JSONDocument, writtenAgainAs known: JSONTree, defaults: DefaultFields) {
        self.document = document
        visit(document.tree(), known, defaults, at: [])
    }

    /// The text of the warning, which quotes no value; `nil` if there is no slip.
    var description: String? {
        var parts: [String] = []
        // A key at the wrong depth has the name of a field that another object lacks.
        let misplaced = Set(gaps.keys.flatMap(\.missing)).intersection(gaps.keys.flatMap(\.unread))
        var (fields, keys, compared) = ([String](), [String](), [[[UInt8]]: Bool]())
        for (gap, paths) in gaps {
            var suspects = misplaced.intersection(gap.unread + gap.missing)
            for field in gap.missing {
                let hasDefault = gap.supplied.contains(field)
                for key in gap.unread {
                    let isPair =
                        hasDefault || compared[[field, key]] ?? NearestName.areAlike(field.keyText, key.keyText)
                    if !hasDefault { compared[[field, key]] = isPair }
                    if isPair { suspects.formUnion([field, key]) }
                }
            }
            for parent in suspects.isEmpty ? [] : paths.map({ $0() }) {
                for name in suspects {
                    let text =
                        "\"\(parent)\(parent.isEmpty ? "" : ".")\(String(name.keyText.prefix(bytes: 64)).visible())\""
                    if gap.missing.contains(name) { fields.append(text) } else { keys.append(text) }
                }
            }
        }
        if !keys.isEmpty {
            parts.append("nothing reads \(Self.list(keys)), and no value is given for \(Self.list(fields))")
        }
        if let (key, place) = document.repetition {
            let subject = repeatsField ? "the key \"\(key.keyText)\"" : "a key"
            parts.append("\(subject) is repeated at \(place), and only its first value counts")
        }
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    private static func list(_ names: [String]) -> String {
        let texts = Set(names).sorted()
        return texts.prefix(namesShown).joined(separator: ", ")
            + (texts.count > namesShown ? " and \(texts.count - namesShown) more" : "")
    }

    private mutating func visit(_ decoder: TreeDecoder) {
        var hasUnread = false
        for entry in decoder.entries {
            if let inner = entry.decoder { visit(inner) }
            hasUnread = hasUnread || !entry.isRead
        }
        guard decoder.hasFields else { return }
        let document = document
        let key = { (entry: TreeDecoder.Entry) in document.bytes(at: entry.index - 1) }
        if let repeated = document.repetition?.key,
            decoder.entries.contains(where: { $0.isRead && key($0) == repeated })
        {
            repeatsField = true
        }
        guard hasUnread || !decoder.absentKeys.isEmpty else { return }
        let unread = decoder.entries.filter { !$0.isRead }.compactMap { entry in
            // A type may write a constant that it never reads.
            decoder.defaults?.own[key(entry)].map { $0 == document.tree(at: entry.index) } == true ? nil : key(entry)
        }
        note(missing: decoder.absentKeys.map { Array($0.utf8) }, unread: unread, decoder.defaults) {
            CodingErrorText.text(of: decoder.codingPath)
        }
    }

    private mutating func visit(_ stored: JSONTree, _ known: JSONTree, _ defaults: DefaultFields, at path: [String]) {
        guard let members = stored.members, let written = known.members else { return }
        for (key, nested) in defaults.nested {
            let name = defaults.own.isEmpty ? "*" : key.keyText
            if let value = members[key], let known = written[key] { visit(value, known, nested, at: path + [name]) }
        }
        guard !defaults.own.isEmpty else { return }
        let isField = { (key: [UInt8]) in written[key] != nil || members[key] == .null }
        if let repeated = document.repetition?.key, isField(repeated) { repeatsField = true }
        let unread = members.compactMap { isField($0) || defaults.own[$0] == $1 ? nil : $0 }
        note(missing: written.keys.filter { members[$0] == nil }, unread: unread, defaults) {
            path.joined(separator: ".")
        }
    }

    private mutating func note(
        missing: [[UInt8]], unread: [[UInt8]], _ defaults: DefaultFields?, at path: @escaping () -> String
    ) {
        let supplied = missing.filter { defaults?.own[$0] != nil }
        let gap = Gap(missing: missing, supplied: supplied, unread: unread.sorted { $0.lexicographicallyPrecedes($1) })
        if !missing.isEmpty || !unread.isEmpty { gaps[gap, default: []].append(path) }
    }
}

extension [UInt8] {
    /// The text of a JSON key.
    var keyText: String { String(decoding: self, as: UTF8.self) }
}
