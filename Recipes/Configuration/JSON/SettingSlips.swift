import ConclaveClient
import ConclaveCore

/// Finds what the author of a setting has typed without effect, although the setting decodes.
///
/// A deploy that adds a field causes either a missing field or an unread key, so only a pair of the two is a slip.
/// `Codable` also leaves out every field that is `nil`. A missing field without a default is therefore paired only with
/// a key of almost the same name.
struct SettingSlips {
    private struct Key {
        let name: String
        /// The path of the key's object.
        let parent: String
        var hasDefault = false
        var isSuspect = false

        var text: String { "\"\(parent)\(parent.isEmpty ? "" : ".")\(String(name.prefix(bytes: 64)).visible())\"" }
    }

    /// How many fields, and how many keys, one warning names.
    private static let namesShown = 8

    private let document: JSONDocument
    private var missing: [Key] = []
    private var unread: [Key] = []
    /// Whether the repeated key is a field's name. The key of a dictionary is data, which no warning may quote.
    private var repeatsField = false

    /// Compares a document with what `decoder` has asked for after the defaults were added.
    init(_ document: JSONDocument, readBy decoder: TreeDecoder, defaults: DefaultFields?) {
        self.document = document
        visit(document.tree, decoder, defaults)
    }

    /// Compares a document with `known`, the encoding of its value, for a type that uses a decoder of its own.
    init(_ document: JSONDocument, writtenAgainAs known: JSONTree, defaults: DefaultFields) {
        self.document = document
        visit(document.tree, known, defaults, at: [])
    }

    /// The text of the warning, which quotes no value; `nil` if there is no slip.
    var description: String? {
        var parts: [String] = []
        // A key at the wrong depth has the name of a field that another object lacks.
        let misplaced = Set(missing.map(\.name)).intersection(unread.map(\.name))
        let fields = missing.filter { $0.isSuspect || misplaced.contains($0.name) }
        let keys = unread.filter { $0.isSuspect || misplaced.contains($0.name) }
        if !keys.isEmpty {
            parts.append("nothing reads \(Self.list(keys)), and no value is given for \(Self.list(fields))")
        }
        if let (key, place) = document.repetition {
            let subject = repeatsField ? "the key \"\(String(decoding: key, as: UTF8.self))\"" : "a key"
            parts.append("\(subject) is repeated at \(place), and only its first value counts")
        }
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    private static func list(_ keys: [Key]) -> String {
        let texts = Set(keys.map(\.text)).sorted()
        return texts.prefix(namesShown).joined(separator: ", ")
            + (texts.count > namesShown ? " and \(texts.count - namesShown) more" : "")
    }

    private mutating func visit(_ stored: JSONTree, _ decoder: TreeDecoder, _ defaults: DefaultFields?) {
        for element in decoder.elements { visit(element.tree, element, nil) }
        guard let members = stored.members, decoder.kind != .other else { return }
        for (key, member) in decoder.members {
            if let value = members[key] { visit(value, member, defaults?.nested[key]) }
        }
        guard decoder.kind != .entries else { return }
        let fields = Set(decoder.members.keys).union(decoder.absentKeys.map { Array($0.stringValue.utf8) })
        compare(members, with: fields, defaults, at: CodingErrorText.text(of: decoder.codingPath))
    }

    private mutating func visit(_ stored: JSONTree, _ known: JSONTree, _ defaults: DefaultFields, at path: [String]) {
        guard let members = stored.members, let written = known.members else { return }
        for (key, nested) in defaults.nested {
            let name = defaults.own.isEmpty ? "*" : String(decoding: key, as: UTF8.self)
            if let value = members[key], let known = written[key] { visit(value, known, nested, at: path + [name]) }
        }
        guard !defaults.own.isEmpty else { return }
        let fields = Set(written.keys).union(members.filter { $0.value == .null }.keys)
        compare(members, with: fields, defaults, at: path.joined(separator: "."))
    }

    private mutating func compare(
        _ members: JSONTree.Members, with fields: Set<[UInt8]>, _ defaults: DefaultFields?,
        at path: @autoclosure () -> String
    ) {
        if let repeated = document.repetition?.key, fields.contains(repeated) { repeatsField = true }
        let absent = fields.filter { members[$0] == nil }
        // A type may write a constant that it never reads.
        let extra = members.filter { !fields.contains($0.key) && defaults?.own[$0.key] != $0.value }.keys
        if absent.isEmpty, extra.isEmpty { return }
        let (parent, firstField, firstKey) = (path(), missing.count, unread.count)
        missing += absent.map {
            Key(name: String(decoding: $0, as: UTF8.self), parent: parent, hasDefault: defaults?.own[$0] != nil)
        }
        unread += extra.map { Key(name: String(decoding: $0, as: UTF8.self), parent: parent) }
        for field in firstField..<missing.count {
            for key in firstKey..<unread.count
            where missing[field].hasDefault || NearestName.areAlike(missing[field].name, unread[key].name) {
                (missing[field].isSuspect, unread[key].isSuspect) = (true, true)
            }
        }
    }
}
