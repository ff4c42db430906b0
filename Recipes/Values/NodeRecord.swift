import ConclaveClient
import ConclaveCore

/// A record that a recipe stores in a node as JSON, so that clients in any language can read it.
protocol NodeRecord: Codable, ConfigurationValue {
    /// Whether the decoded values are in range, so that arithmetic on them cannot overflow.
    var isSound: Bool { get }
}

extension NodeRecord {
    /// Decodes and validates a record. `recipe` names the recipe in the error message, such as "a schedule".
    init(_ bytes: [UInt8], at path: String, of recipe: String) throws(ZooKeeperError) {
        // Discard the decoder's error, because it would quote data that may belong to another application.
        guard let record = try? Self(configurationBytes: bytes), record.isSound else {
            throw ZooKeeperError(.dataInconsistency, path: path, message: "the node does not belong to \(recipe)")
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
    /// This string, truncated to the length that a record stores for a reason or an identity.
    var asRemark: String { String(prefix(bytes: RecipeLimits.remark.value)) }
}

extension ZooKeeperClient {
    /// Decodes one of a recipe's many nodes. A node that cannot be decoded is reported, and the result is `nil`.
    func decode<Value: ConfigurationValue>(_ bytes: [UInt8], at path: String, of recipe: RecipeLabel) -> Value? {
        do {
            return try Value(configurationBytes: bytes)
        } catch {
            reportSkipped(path, of: recipe, error)
            return nil
        }
    }
}
