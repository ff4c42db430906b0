import ConclaveCore
import Synchronization

/// Carries a search for slips through `init(configurationBytes:)`, which takes only bytes and may be the type's own.
private final class SlipSearch: Sendable {
    @TaskLocal static var current: SlipSearch?

    /// The stored document, if it has been parsed to add the defaults.
    let document: JSONDocument?
    /// The stored value with the defaults added. The type decodes these bytes.
    let completed: (bytes: [UInt8], tree: JSONTree?)
    let defaults: DefaultFields?
    /// The result, if the type has used the standard decoder.
    let slips = Mutex<String??>(nil)

    init(in stored: [UInt8], defaults: DefaultFields?) {
        // The type's decoder reports a document that is not JSON.
        (document, self.defaults) = (defaults == nil ? nil : try? JSONDocument(stored), defaults)
        completed = defaults?.complete(stored, parsed: document) { $0 } ?? (stored, nil)
    }
}

extension ValueCoding where Value: Codable & Sendable {
    /// The JSON coding for values that people may type. It writes the same bytes as ``json``.
    static var typedJSON: Self { Self(read: decodeTyped, write: json.write) }

    @Sendable private static func decodeTyped(_ bytes: [UInt8]) throws -> Value {
        let search = SlipSearch.current.flatMap { $0.completed.bytes == bytes ? $0 : nil }
        let document: JSONDocument
        do {
            document = if let parsed = search?.document { parsed } else { try JSONDocument(bytes) }
        } catch let refusal {
            // `JSONDecoder` also accepts deeper nesting, and malformed values that the type does not read.
            do { return try json.read(bytes) } catch { throw Swift.DecodingError(refusal) }
        }
        let decoder = TreeDecoder(search?.completed.tree ?? document.tree)
        let value = try decoder.value(Value.self)
        search?.slips.withLock { $0 = SettingSlips(document, readBy: decoder, defaults: search?.defaults).description }
        return value
    }
}

extension ValueCoding {
    /// Decodes a value like ``decode(_:in:)``, and describes what its author has typed without effect.
    func decodeWithSlips(_ stored: [UInt8], in place: String) throws -> (value: Value, slips: String?) {
        let search = SlipSearch(in: stored, defaults: defaults)
        let value: Value
        do {
            value = try SlipSearch.$current.withValue(search) { try read(search.completed.bytes) }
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
