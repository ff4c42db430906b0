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
}

extension ValueCoding where Value: ConfigurationValue {
    /// The type's coding, in which a field that stored JSON lacks takes its value from a default.
    ///
    /// `Codable` leaves out a field that is `nil`, which would then be read as its default. This coding therefore
    /// writes such a field as `null`.
    ///
    /// - Throws: the error from encoding the default.
    static func configuration(default fallback: Value) throws -> Self {
        guard let content = (fallback as? any CodedContent)?.encodable ?? fallback as? any Encodable,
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
}

/// Gives generic code the content of a ``Coded`` value, which is not `Encodable` itself.
private protocol CodedContent {
    var encodable: any Encodable { get }
}

extension Coded: CodedContent {
    fileprivate var encodable: any Encodable { content }
}
