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
        guard tree.members != nil, !(value is String || value is [UInt8]),
            let content = (value as? any CodedContent)?.encodable ?? value as? any Encodable
        else { return nil }
        let shape = ValueShape()
        shape.record(content)
        return shape.fields(of: tree)
    }

    /// Returns a document in which each missing field has the value that `filler` derives from its default. A complete
    /// document without comments, or one that is not JSON, is returned unchanged.
    func complete(_ bytes: [UInt8], parsed: JSONDocument?, with filler: (JSONTree) -> JSONTree) -> [UInt8] {
        guard let parsed else { return bytes }
        let completed = complete(parsed.tree, with: filler)
        return completed == parsed.tree && !parsed.hasComments ? bytes : completed.bytes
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

extension ValueCoding where Value: ConfigurationValue {
    /// The type's coding, in which a field that stored JSON lacks takes its value from a default.
    ///
    /// - Throws: the error from encoding the default.
    static func configuration(default fallback: Value) throws -> Self {
        var coding = configuration
        guard fallback is any CodedContent || fallback is any Encodable else { return coding }
        coding.defaults = JSONTree(try coding.bytes(fallback)).flatMap { .of(fallback, encodedAs: $0) }
        return coding
    }

    /// Rewrites the result of an update so that readers with other defaults see only the intended change. The writer's
    /// defaults are left out, and a cleared field becomes `null`.
    ///
    /// - Parameter old: the value that `stored` decodes to, and which is encoded again as `before`.
    /// - Returns: `result` itself if it is not JSON, or if this coding would read the rewritten form as another value.
    func forOtherDefaults(_ result: [UInt8], replacing old: Value, encodedAs before: [UInt8], storedAs stored: [UInt8])
        -> [UInt8]
    {
        guard let known = JSONTree(before), let whole = JSONTree(result),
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

/// Gives generic code the content of a ``Coded`` value, which is not `Encodable` itself.
private protocol CodedContent {
    var encodable: any Encodable { get }
}

extension Coded: CodedContent {
    fileprivate var encodable: any Encodable { content }
}
