import ConclaveCore

/// What a recipe keeps in a node as JSON, for clients of any language.
protocol NodeRecord: Codable, ConfigurationValue {
    /// Whether what was read makes sense, so that no arithmetic with it overflows.
    var isSound: Bool { get }
}

extension NodeRecord {
    /// - Parameter recipe: for the error, with its article.
    init(_ bytes: [UInt8], at path: String, of recipe: String) throws(ZooKeeperError) {
        // The decoder's reason would quote the data, which may be somebody else's.
        guard let record = try? Self(configurationBytes: bytes), record.isSound else {
            throw ZooKeeperError(.dataInconsistency, path: path, message: "the node is not that of \(recipe)")
        }
        self = record
    }

    var bytes: [UInt8] {
        do {
            return try configurationBytes()
        } catch {
            preconditionFailure("texts and whole numbers can be written as JSON: \(error)")
        }
    }
}

extension String {
    /// As much of a reason or an identity as a record keeps.
    var asRemark: String { String(prefix(bytes: RecipeLimits.remark.value)) }
}
