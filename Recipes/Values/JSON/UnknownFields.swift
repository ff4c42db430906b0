import ConclaveCore

/// Carries the JSON fields that a type does not know over to a changed value, by a three-way merge.
///
/// The three trees are the *stored* JSON, the *known* JSON that results from decoding and encoding it again, and the
/// *new* JSON of the changed value. A field is unknown if the stored tree has it and the known tree does not. A field
/// that the change removed, such as an entry of a dictionary, is in the known tree, and so it stays removed.
struct UnknownFields {
    /// See ``StoredSpelling/trustsOrder``.
    let trustsOrder: Bool
    /// Whether an unchanged value stays as it is stored, even one that the type decodes to a fallback.
    var keepsSpelling = true

    /// An entry of a dictionary whose keys are neither `String` nor `Int`. `Codable` writes such a dictionary as a list
    /// of alternating keys and values, in an arbitrary order.
    private struct Entry {
        let key: JSONTree
        let value: JSONTree

        /// Returns `nil` unless distinct keys alternate with values of another form, unlike the elements of a list.
        static func all(in list: [JSONTree]) -> [Entry]? {
            guard list.count.isMultiple(of: 2) else { return nil }
            let entries = stride(from: 0, to: list.count, by: 2).map { Entry(key: list[$0], value: list[$0 + 1]) }
            let alternates = entries.allSatisfy { $0.key.canBeKey && !$0.value.canBeKey }
            return alternates && Set(entries.map(\.key)).count == entries.count ? entries : nil
        }
    }

    private static let refusal = InvalidConfiguration(
        "the elements of a stored list have fields that this type does not know, and after the change it is "
            + "unclear to which elements they belong; change the list with a version that knows all its fields")

    /// Returns the new tree with the stored tree's unknown fields.
    ///
    /// - Throws: if a list has changed so that the unknown fields of its elements cannot be placed.
    func merge(stored: JSONTree, known: JSONTree, new: JSONTree) throws(InvalidConfiguration) -> JSONTree {
        switch (stored, known, new) {
        case (.object(let stored), .object(let known), .object(var merged)):
            for (key, value) in stored {
                if let before = known[key] {
                    if let after = merged[key] { merged[key] = try merge(stored: value, known: before, new: after) }
                } else if merged[key] == nil {
                    merged[key] = value
                }
            }
            return .object(merged)
        case _ where known == new && keepsSpelling: return stored
        case (.string, .array, .array) where stored.isTypedDuration: return new.asTypedDuration ?? new
        case (.array(let all), .array(let before), .array(let after)) where Self.exist(in: stored, known: known):
            if let known = Entry.all(in: before), let new = Entry.all(in: after) {
                return .array(try mergeEntries(stored: Entry.all(in: all) ?? [], known: known, new: new))
            }
            return .array(try merge(stored: all, known: before, new: after))
        case (.array, .array, .array(let after)) where keepsSpelling:
            let old = StoredSpelling(stored: stored, known: known, trustsOrder: trustsOrder)
            return .array(StoredSpelling.restore(old.elements, in: after))
        default: return new
        }
    }

    /// Returns whether the stored tree has a field, other than a `null`, that the known tree lacks.
    static func exist(in stored: JSONTree, known: JSONTree) -> Bool {
        !stored.fieldPaths().isSubset(of: known.fieldPaths())
    }

    /// Merges the entries of a dictionary by their keys, and returns them as a list.
    private func mergeEntries(
        stored: [Entry], known: [Entry], new: [Entry]
    ) throws(InvalidConfiguration) -> [JSONTree] {
        let sources = Dictionary(grouping: stored) { $0.key.caseless }
        let before = Dictionary(grouping: known) { $0.key }
        var merged: [JSONTree] = []
        for entry in new {
            var (key, value) = (entry.key, entry.value)
            if let old = before[entry.key]?.first {
                // A UUID is encoded in capitals, however it was stored.
                let similar = sources[entry.key.caseless] ?? []
                guard let origin = similar.count == 1 ? similar.first : similar.first(where: { $0.key == entry.key })
                else { throw Self.refusal }
                key = origin.key
                value = try merge(stored: origin.value, known: old.value, new: value)
            }
            merged += [key, value]
        }
        return merged
    }

    /// Merges a list. An element is recognised if it is unchanged, or else by its string fields, such as a name, if
    /// no other element has the same string fields before or after the change.
    private func merge(
        stored: [JSONTree], known: [JSONTree], new: [JSONTree]
    ) throws(InvalidConfiguration) -> [JSONTree] {
        guard let stored = arrange(stored, like: known) else { throw Self.refusal }
        var merged = new
        var (before, after) = (Set(known.indices), Set(new.indices))
        let equals = Dictionary(grouping: known.indices) { known[$0] }
        for (element, targets) in Dictionary(grouping: new.indices, by: { new[$0] }) {
            guard let origins = equals[element] else { continue }
            let areAlike = origins.allSatisfy { stored[$0] == stored[origins[0]] }
            guard areAlike || origins.count <= targets.count else { throw Self.refusal }
            for (origin, target) in zip(origins, targets) {
                merged[target] = try merge(stored: stored[origin], known: element, new: element)
                before.remove(origin)
                after.remove(target)
            }
        }
        let namesakes = Dictionary(grouping: known.indices) { known[$0].label }
        for (label, targets) in Dictionary(grouping: new.indices, by: { new[$0].label }) {
            guard case .object(let fields) = label, !fields.isEmpty, targets.count == 1, after.contains(targets[0]),
                let origins = namesakes[label], origins.count == 1
            else { continue }
            let (origin, target) = (origins[0], targets[0])
            merged[target] = try merge(stored: stored[origin], known: known[origin], new: new[target])
            before.remove(origin)
            after.remove(target)
        }
        // If elements have both gone and come, a new element may be an edited one, which would lose its fields.
        guard after.isEmpty || !before.contains(where: { Self.exist(in: stored[$0], known: known[$0]) }) else {
            throw Self.refusal
        }
        guard keepsSpelling else { return merged }
        let gone = before.sorted().map {
            StoredSpelling(stored: stored[$0], known: known[$0], trustsOrder: trustsOrder)
        }
        let come = after.sorted()
        for (target, element) in zip(come, StoredSpelling.restore(gone, in: come.map { new[$0] })) {
            merged[target] = element
        }
        return merged
    }

    /// Returns the stored elements in the order of the known elements, which differs if the type is a `Set`. Returns
    /// `nil` if they cannot be paired.
    private func arrange(_ stored: [JSONTree], like known: [JSONTree]) -> [JSONTree]? {
        guard stored.count == known.count else { return nil }
        if zip(stored, known).allSatisfy({ $0.agrees(with: $1) }) { return stored }
        let names = Set(known.flatMap { $0.label.fieldPaths() }.compactMap(\.first))
        let candidates = Dictionary(grouping: stored) { $0.label(among: names) }
        let arranged = known.compactMap { candidates[$0.label].flatMap { $0.count == 1 ? $0.first : nil } }
        return arranged.count == known.count && Set(arranged).count == known.count ? arranged : nil
    }
}

extension JSONTree {
    /// The same tree with every list sorted, for comparisons that must ignore the arbitrary order of a `Set`.
    var unordered: JSONTree {
        switch self {
        case .literal, .string: return self
        case .object(let members): return .object(members.mapValues(\.unordered))
        case .array(let elements):
            let sorted = elements.map(\.unordered.bytes).sorted { $0.lexicographicallyPrecedes($1) }
            return .array(sorted.map(JSONTree.literal))
        }
    }

    /// The keys that lead to each field. Positions in lists are left out.
    func fieldPaths(withNulls: Bool = false) -> Set<[[UInt8]]> {
        var paths: Set<[[UInt8]]> = []
        func visit(_ tree: JSONTree, at path: [[UInt8]]) {
            switch tree {
            case .literal, .string: break
            case .array(let elements): for element in elements { visit(element, at: path) }
            case .object(let members):
                for (key, value) in members where withNulls || value != .null {
                    paths.insert(path + [key])
                    visit(value, at: path + [key])
                }
            }
        }
        visit(self, at: [])
        return paths
    }

    /// Whether the tree has the form of a dictionary's key: a string, a number or the case of an enum.
    fileprivate var canBeKey: Bool {
        switch self {
        case .literal, .string: return self != .null
        case .array: return false
        case .object(let members):
            guard members.count == 1, case .object? = members.values.first else { return false }
            return true
        }
    }

    /// A form of a string in which capital and small letters are equal.
    fileprivate var caseless: JSONTree {
        guard case .string(let text, _) = self else { return self }
        return .string(text.map { $0 | 0x20 })
    }

    /// The string fields of an object, which identify it in a list.
    fileprivate var label: JSONTree { label(among: nil) }

    fileprivate func label(among names: Set<[UInt8]>?) -> JSONTree {
        guard case .object(let members) = self else { return .null }
        return .object(
            members.filter { key, value in
                guard case .string = value else { return false }
                return names?.contains(key) ?? true
            })
    }

    /// Returns whether a known tree can have come from this stored tree. Values of different kinds can agree, because a
    /// date may be stored as a string and encoded as a number.
    func agrees(with known: JSONTree) -> Bool {
        switch (self, known) {
        case (.object(let stored), .object(let known)):
            return known.allSatisfy { stored[$0.key]?.agrees(with: $0.value) ?? true }
        case (.string(let stored, _), .string(let known, _)):
            // A UUID is encoded in capitals, however it was stored.
            return stored.elementsEqual(known) { $0 | 0x20 == $1 | 0x20 }
        case (.literal(let stored), .literal(let known)):
            // A `Float` is encoded with fewer digits than it may have been stored with.
            let text = String(decoding: stored, as: UTF8.self)
            let numbers = [text, Int(text) == nil ? Float(text)?.description : nil].compactMap {
                $0.flatMap(Double.init)
            }
            return stored == known || Double(String(decoding: known, as: UTF8.self)).map(numbers.contains) == true
        default: return true
        }
    }
}

extension ValueCoding {
    /// Returns a value's fields; `nil` unless it is a JSON object or list, of which a stored one may have more.
    func fields(of value: Value, as bytes: [UInt8]) -> Set<[[UInt8]]>? {
        guard !isRawBytes(value), let tree = JSONTree(bytes) else { return nil }
        return tree.members != nil || tree.elements != nil ? tree.fieldPaths(withNulls: true) : nil
    }

    /// Encodes a value that replaces the stored one, with the fields that the type does not know and a `null` for each
    /// field that is `nil`. It throws if a field would be lost.
    func bytes(publishing new: Value, over stored: [UInt8]?, in place: String, isEdit: Bool = false) throws -> [UInt8] {
        // Data that does not decode is handled below.
        if let stored, let known = try? bytes(value(stored)) {
            return markingNils(of: new, in: try encode(new, replacing: known, storedAs: stored, in: place, isEdit))
        }
        let whole = markingNils(of: new, in: try bytes(new))
        guard let stored, let old = JSONTree(stored), let known = fields(of: new, as: whole) else { return whole }
        // Without decoding, a newer version's field cannot be told from an entry that the new value removes.
        let nils = known.subtracting(JSONTree(whole)?.fieldPaths() ?? [])
        guard old.fieldPaths().subtracting(known).allSatisfy({ path in nils.contains { path.starts(with: $0) } }) else {
            throw InvalidConfiguration(
                "\(place) is not updated: the stored value does not decode, and has fields that the new value lacks")
        }
        return whole
    }

    /// Encodes a value that was derived from a stored value, and keeps the stored JSON fields that the type does not
    /// know. Encodings other than JSON are unaffected.
    ///
    /// - Parameters:
    ///   - knownBytes: the encoding of the value that `stored` decodes to.
    ///   - place: the node or key, which a refusal names.
    ///   - isEdit: whether the values that the change has left alone stay as they are stored.
    /// - Throws: `InvalidConfiguration` if a field would be lost, or the error of the encoding.
    func encode(
        _ new: Value, replacing knownBytes: [UInt8], storedAs stored: [UInt8], in place: String, _ isEdit: Bool = true
    ) throws -> [UInt8] {
        func refusal(_ reason: String) -> InvalidConfiguration { .init("\(place) is not updated: \(reason)") }
        let newBytes = try bytes(new)
        guard knownBytes != stored, let known = JSONTree(knownBytes), let changed = JSONTree(newBytes) else {
            return newBytes
        }
        guard let original = JSONTree(stored) else {
            // A type with its own conversions may read an older format that is not JSON.
            guard isAcceptedByJSONDecoder(stored) else { return newBytes }
            throw refusal("the stored JSON is malformed or nested too deeply, so its unknown fields cannot be kept")
        }
        for trustsOrder in [true, false] {
            let result = try Result { () throws(InvalidConfiguration) in
                try UnknownFields(trustsOrder: trustsOrder, keepsSpelling: isEdit)
                    .merge(stored: original, known: known, new: changed).bytes
            }.mapError { refusal($0.description) }.get()
            if result == changed.bytes { return newBytes }
            // A type can read a field that it never writes, such as a former name. Keeping it could undo the change.
            if (try? JSONTree(bytes(value(result))))?.unordered == changed.unordered { return result }
        }
        guard UnknownFields.exist(in: original, known: known) else { return newBytes }
        throw refusal(
            "the stored value has fields that this type does not write, and keeping them would alter the new value")
    }
}
