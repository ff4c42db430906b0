import ConclaveCore
import Synchronization

/// Carries the defaults and a search for slips through `init(configurationBytes:)`, which takes only bytes.
private final class SettingRead: Sendable {
    @TaskLocal static var current: SettingRead?

    /// The stored document, if there are defaults.
    let document: JSONDocument?
    /// The stored value with the defaults added, for a type that converts its own bytes.
    let completed: [UInt8]
    let defaults: DefaultFields?
    /// The slips, if the type has used the standard decoder.
    let slips = Mutex<String??>(nil)

    init(of stored: [UInt8], defaults: DefaultFields?) {
        // The type's decoder reports a document that is not JSON.
        (document, self.defaults) = (defaults == nil ? nil : try? JSONDocument(stored), defaults)
        completed = defaults?.complete(stored, parsed: document) { $0 } ?? stored
    }
}

extension ValueCoding where Value: Codable & Sendable {
    /// The JSON coding for values that people may type. It writes the same bytes as ``json``.
    static var typedJSON: Self { Self(read: decodeTyped, write: json.write) }

    @Sendable private static func decodeTyped(_ bytes: [UInt8]) throws -> Value {
        let search = SettingRead.current.flatMap { $0.completed == bytes ? $0 : nil }
        let document: JSONDocument
        do {
            document = if let parsed = search?.document { parsed } else { try JSONDocument(bytes) }
        } catch let refusal {
            // `JSONDecoder` also accepts deeper nesting, and malformed values that the type does not read.
            do { return try json.read(bytes) } catch { throw Swift.DecodingError(refusal) }
        }
        let decoder = TreeDecoder(document.tree, defaults: search?.defaults)
        let value = try decoder.value(Value.self)
        search?.slips.withLock { $0 = SettingSlips(document, readBy: decoder).description }
        return value
    }
}

extension ValueCoding {
    func value(_ stored: [UInt8]) throws -> Value {
        try defaults == nil ? read(stored) : value(in: SettingRead(of: stored, defaults: defaults))
    }

    private func value(in search: SettingRead) throws -> Value {
        try SettingRead.$current.withValue(search) { try read(search.completed) }
    }

    /// Decodes a value like ``decode(_:in:)``, and describes what its author has typed without effect.
    func decodeWithSlips(_ stored: [UInt8], in place: String) throws -> (value: Value, slips: String?) {
        let search = SettingRead(of: stored, defaults: defaults)
        let value: Value
        do {
            value = try self.value(in: search)
        } catch let error as Swift.DecodingError {
            // A type's own decoder may not say where its JSON is malformed.
            do throws(JSONDocument.SyntaxError) { if defaults != nil { _ = try JSONDocument(stored) } } catch {
                throw Swift.DecodingError(error).naming(place)
            }
            throw error.naming(place)
        }
        if let slips = search.slips.withLock({ $0 }) { return (value, slips) }
        // Without JSON on both sides, there is nothing to compare.
        guard let defaults, let document = search.document, let known = try? JSONTree(write(value)) else {
            return (value, nil)
        }
        return (value, SettingSlips(document, writtenAgainAs: known, defaults: defaults).description)
    }
}

extension Swift.DecodingError {
    fileprivate init(_ error: JSONDocument.SyntaxError) {
        self = .dataCorrupted(
            .init(codingPath: [], debugDescription: "The data is not JSON: \(error).", underlyingError: error))
    }
}
