import ConclaveCore
import Synchronization

/// Carries a search for slips through `init(configurationBytes:)`, which takes only bytes and may be the type's own.
private final class SlipSearch: Sendable {
    @TaskLocal static var current: SlipSearch?

    let stored: [UInt8]
    /// The stored bytes with the defaults added, which are the bytes that the type decodes.
    let completed: [UInt8]
    let defaults: DefaultFields?
    /// The result, if the type has used the standard decoder.
    let slips = Mutex<SettingSlips?>(nil)

    init(in stored: [UInt8], defaults: DefaultFields?) {
        (self.stored, self.defaults) = (stored, defaults)
        completed = defaults?.complete(stored) { $0 } ?? stored
    }
}

extension ValueCoding where Value: Codable & Sendable {
    /// The JSON coding for values that people may type. It writes the same bytes as ``json``.
    static var typedJSON: Self { Self(read: decodeTyped, write: json.write) }

    @Sendable private static func decodeTyped(_ bytes: [UInt8]) throws -> Value {
        let document: JSONDocument
        do {
            document = try JSONDocument(bytes)
        } catch let refusal {
            // `JSONDecoder` also accepts deeper nesting, and malformed values that the type does not read.
            do { return try json.read(bytes) } catch { throw Swift.DecodingError(refusal) }
        }
        let decoder = TreeDecoder(document.tree)
        let value = try decoder.value(Value.self)
        if let search = SlipSearch.current, search.completed == bytes {
            let stored = search.stored == bytes ? document : try JSONDocument(search.stored)
            let slips = SettingSlips(stored, readBy: decoder, defaults: search.defaults)
            search.slips.withLock { $0 = slips }
        }
        return value
    }
}

extension ValueCoding {
    /// Decodes a value like ``decode(_:in:)``, and describes what its author has typed without effect.
    func decodeWithSlips(_ stored: [UInt8], in place: String) throws -> (value: Value, slips: String?) {
        let search = SlipSearch(in: stored, defaults: defaults)
        let value: Value
        do {
            value = try SlipSearch.$current.withValue(search) { try read(search.completed) }
        } catch let error as Swift.DecodingError {
            // A type's own decoder may not say where its JSON is malformed.
            do throws(JSONDocument.SyntaxError) { if defaults != nil { _ = try JSONDocument(stored) } } catch {
                throw Swift.DecodingError(error).naming(place)
            }
            throw error.naming(place)
        }
        if let slips = search.slips.withLock({ $0 }) { return (value, slips.description) }
        // Without JSON on both sides, there is nothing to compare.
        guard let defaults, let document = try? JSONDocument(stored), let known = try? JSONTree(write(value)) else {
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
