/// The fields of a default value, which complete stored JSON that lacks them.
struct DefaultFields: Sendable {
    /// The fields of this object. It is empty for a dictionary or an enum, whose keys are never added.
    var own: JSONTree.Members = [:]
    /// The defaults for the objects inside this object.
    var nested: [[UInt8]: DefaultFields] = [:]

    /// Returns a document in which each missing field has the value that `filler` derives from its default. A complete
    /// document, or one that is not JSON, is returned unchanged.
    func complete(_ document: [UInt8], with filler: (JSONTree) -> JSONTree) -> [UInt8] {
        guard let tree = JSONTree(document) else { return document }
        let completed = complete(tree, with: filler)
        return completed == tree ? document : completed.bytes
    }

    private func complete(_ tree: JSONTree, with filler: (JSONTree) -> JSONTree) -> JSONTree {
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
    /// `Codable` leaves out a field that is `nil`, which would then be read as its default. This coding therefore
    /// writes such a field as `null`.
    ///
    /// - Throws: the error from encoding the default.
    static func configuration(default fallback: Value) throws -> Self {
        guard let content = encodable(in: fallback),
            let complete = JSONTree(try fallback.configurationBytes()), case .object = complete
        else { return configuration }
        let fields = try ValueShape(of: content).fields(of: complete)
        if fields.own.isEmpty, fields.nested.isEmpty { return configuration }
        return Self { stored in
            try Value(configurationBytes: fields.complete(stored) { $0 })
        } bytes: { value in
            fields.complete(try value.configurationBytes()) { _ in .null }
        }
    }

    /// Rewrites the result of an update so that readers with other defaults see only the intended change. The writer's
    /// defaults are left out, and a cleared field becomes `null`.
    ///
    /// - Parameter old: the value that `stored` decodes to.
    /// - Returns: `result` itself if it is not JSON, or if this coding would read the rewritten form as another value.
    func withoutDefaults(_ result: [UInt8], replacing old: Value, storedAs stored: [UInt8]) throws -> [UInt8] {
        guard let content = Self.encodable(in: old), let known = JSONTree(try bytes(old)),
            let original = JSONTree(stored), let whole = JSONTree(result)
        else { return result }
        let trimmed = try ValueShape(of: content).fields(of: known).trim(whole, stored: original, known: known)
        guard trimmed != whole else { return result }
        // A hand-written decoder may reject the rewritten form, which only means that the whole value is written.
        func meaning(_ document: [UInt8]) -> JSONTree? { (try? bytes(value(document))).flatMap { JSONTree($0) } }
        guard let read = meaning(trimmed.bytes), read.unordered == meaning(result)?.unordered else { return result }
        return trimmed.bytes
    }

    private static func encodable(in value: Value) -> (any Encodable)? {
        (value as? any CodedContent)?.encodable ?? value as? any Encodable
    }
}

/// Gives generic code the content of a ``Coded`` value, which is not `Encodable` itself.
private protocol CodedContent {
    var encodable: any Encodable { get }
}

extension Coded: CodedContent {
    fileprivate var encodable: any Encodable { content }
}
