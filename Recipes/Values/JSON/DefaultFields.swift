import ConclaveCore

/// The fields of a default value, which complete stored JSON that lacks them.
struct DefaultFields: Sendable {
    /// The fields of this object. It is empty for a dictionary or an enum, whose keys are never added.
    var own: JSONTree.Members = [:]
    var hasFixedKeys = false
    /// The defaults for the objects inside this object.
    var nested: [[UInt8]: DefaultFields] = [:]

    /// Finds the structs in `tree`, the JSON of a value. Returns `nil` unless the value is encoded as an object.
    static func of<Value>(_ value: Value, encodedAs tree: JSONTree) -> Self? {
        tree.members == nil ? nil : ValueShape.of(value)?.fields(of: tree)
    }

    /// Returns a document in which each missing field is `null`. A complete document, or one that is not JSON, is
    /// returned unchanged.
    func completeWithNulls(_ bytes: [UInt8]) -> [UInt8] {
        // The caller needs no reason why the bytes are not JSON.
        guard let document = try? JSONDocument(bytes), document.hasComments || !gaps(in: document).isEmpty else {
            return bytes
        }
        return complete(document.tree()) { _ in .null }.bytes
    }

    /// Returns a stored document with the default of each missing field, and without comments.
    func complete(stored bytes: [UInt8], parsed document: JSONDocument) -> [UInt8] {
        guard !document.hasComments else { return complete(document.tree()) { $0 }.bytes }
        let gaps = gaps(in: document)
        guard !gaps.isEmpty else { return bytes }
        // Inserting the fields into the text saves building and writing the tree of a large document.
        var (completed, copied) = ([UInt8](), 0)
        for (index, fields) in gaps {
            let object = document.tokens[index]
            completed += document.text[copied...object.source.lowerBound]
            completed += JSONTree.object(fields).bytes.dropFirst().dropLast()
            if object.end > index + 1 { completed += ",".utf8 }
            copied = object.source.lowerBound + 1
        }
        return completed + document.text[copied..<document.tokens[0].source.upperBound]
    }

    /// Returns the missing fields of each object that lacks some, in the order of the document.
    private func gaps(in document: JSONDocument, at index: Int = 0) -> [(index: Int, fields: JSONTree.Members)] {
        guard document.tokens[index].kind == .object, !own.isEmpty || !nested.isEmpty else { return [] }
        var (missing, inner) = (own, [(index: Int, fields: JSONTree.Members)]())
        for key in document.entries(of: index) {
            let name = document.bytes(at: key)
            missing[name] = nil
            inner += nested[name]?.gaps(in: document, at: key + 1) ?? []
        }
        return missing.isEmpty ? inner : [(index, missing)] + inner
    }

    func complete(_ tree: JSONTree, with filler: (JSONTree) -> JSONTree) -> JSONTree {
        guard case .object(var members) = tree else { return tree }
        for (key, defaults) in nested { members[key] = members[key].map { defaults.complete($0, with: filler) } }
        for (key, value) in own where members[key] == nil { members[key] = filler(value) }
        return .object(members)
    }

    /// Returns the result of an update with only the fields that were stored or have changed, and with `null` for each
    /// field that the update has cleared. These fields must describe `known`, which is the value before the update.
    fileprivate func trim(_ result: JSONTree, stored: JSONTree?, known: JSONTree) -> JSONTree {
        guard case .object(var members) = result, case .object(let before) = known else { return result }
        var present: JSONTree.Members = [:]
        if case .object(let all)? = stored { present = all }
        for (key, old) in before {
            let isField = own[key] != nil
            guard let new = members[key] else {
                if isField { members[key] = .null }
                continue
            }
            // An entry or a case that was not stored is written whole, because other defaults may not have it.
            guard isField || present[key] != nil else { continue }
            if present[key] == nil, new == old {
                members[key] = nil
            } else {
                members[key] = nested[key]?.trim(new, stored: present[key], known: old) ?? new
            }
        }
        return .object(members)
    }
}

extension ValueCoding {
    /// Adds to the encoding of a value a `null` for each field that is `nil`, which a reader would otherwise take from
    /// its default. Objects that `old` has too are left alone.
    func markingNils(of value: Value, in encoded: [UInt8], except old: JSONTree? = nil) -> [UInt8] {
        guard let shape = ValueShape.of(value), let tree = JSONTree(encoded),
            case let marked = shape.markingNils(in: tree, except: old), marked != tree,
            // A type's own conversions may rename the keys, and a hand-written decoder may refuse the nulls.
            let read = try? self.value(marked.bytes, inspect: { _, _ in () }), read.finding != nil,
            (try? JSONTree(bytes(read.value))?.unordered == JSONTree(bytes(value))?.unordered) == true
        else { return encoded }
        return marked.bytes
    }
}

extension ValueCoding {
    /// This coding, in which a field that stored JSON lacks takes its value from a default.
    ///
    /// - Throws: the error from encoding the default.
    func withDefault(_ fallback: Value) throws -> Self {
        var coding = self
        guard fallback is any Encodable else { return coding }
        coding.defaults = JSONTree(try coding.bytes(fallback)).flatMap { .of(fallback, encodedAs: $0) }
        return coding
    }

    /// Rewrites the result of an update so that readers with other defaults see only the intended change. The writer's
    /// defaults are left out, and a field that is cleared, or is `nil` in a new object, becomes `null`.
    ///
    /// - Parameter old: the value that `stored` decodes to, and which is encoded again as `before`.
    /// - Returns: the whole value if it is not JSON, or if this coding would read the rewritten form as another value.
    func forOtherDefaults(
        _ merged: [UInt8], of new: Value, replacing old: Value, encodedAs before: [UInt8], storedAs stored: [UInt8]
    ) -> [UInt8] {
        guard let known = JSONTree(before), let tree = JSONTree(merged) else { return merged }
        let result = known.lacksKey(of: tree) ? markingNils(of: new, in: merged, except: known) : merged
        guard let whole = result == merged ? tree : JSONTree(result),
            before != stored && defaults != nil || whole.lacksKey(of: known),
            let fields = DefaultFields.of(old, encodedAs: known), let original = JSONTree(stored)
        else { return result }
        let trimmed =
            defaults == nil ? fields.complete(whole) { _ in .null } : fields.trim(whole, stored: original, known: known)
        guard trimmed != whole else { return result }
        // A hand-written decoder may reject the rewritten form, which only means that the whole value is written.
        func meaning(_ document: [UInt8]) -> JSONTree? { (try? bytes(value(document))).flatMap { JSONTree($0) } }
        guard let read = meaning(trimmed.bytes), read.unordered == meaning(result)?.unordered else { return result }
        return trimmed.bytes
    }
}

extension JSONTree {
    /// Returns whether `other` has a key, outside lists, that this tree lacks.
    fileprivate func lacksKey(of other: JSONTree) -> Bool {
        other.members?.contains { members?[$0.key]?.lacksKey(of: $0.value) ?? true } ?? false
    }
}
