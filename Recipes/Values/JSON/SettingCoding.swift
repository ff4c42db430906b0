import ConclaveCore
import Synchronization

/// Carries the defaults and an inspection through `init(configurationBytes:)`, which takes only bytes.
private final class SettingRead: Sendable {
    @TaskLocal static var current: SettingRead?

    /// The stored document, if there are defaults.
    let document: JSONDocument?
    /// The stored value with the defaults added, for a type that converts its own bytes.
    let completed: [UInt8]
    let defaults: DefaultFields?
    /// Is called after decoding if the type has used the standard decoder.
    let inspect: @Sendable (JSONDocument, TreeDecoder) -> Void

    init(of stored: [UInt8], defaults: DefaultFields?, inspect: @escaping @Sendable (JSONDocument, TreeDecoder) -> Void)
    {
        self.inspect = inspect
        // The type's decoder reports a document that is not JSON.
        (document, self.defaults) = (defaults == nil ? nil : try? JSONDocument(stored), defaults)
        completed = document.flatMap { defaults?.complete(stored: stored, parsed: $0) } ?? stored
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
        let decoder = TreeDecoder(document, defaults: search?.defaults)
        let value = try decoder.value(Value.self)
        search?.inspect(document, decoder)
        return value
    }
}

extension ValueCoding {
    func value(_ stored: [UInt8]) throws -> Value {
        try defaults == nil ? read(stored) : value(stored) { _, _ in () }.value
    }

    /// Decodes a value. The finding is `nil` if the type uses a decoder of its own, which cannot be inspected.
    func value<Finding: Sendable>(
        _ stored: [UInt8], inspect: @escaping @Sendable (JSONDocument, TreeDecoder) -> Finding
    ) throws -> (value: Value, finding: Finding?) {
        let finding = Mutex<Finding?>(nil)
        let search = SettingRead(of: stored, defaults: defaults) { document, decoder in
            let found = inspect(document, decoder)
            finding.withLock { $0 = found }
        }
        return (try SettingRead.$current.withValue(search) { try read(search.completed) }, finding.withLock { $0 })
    }

    /// Throws if a candidate has a key that the stored value lacks, and that the type neither reads nor writes.
    func requireReading(keysOf candidate: [UInt8], addedTo stored: [UInt8]) throws {
        let (value, unread) = try self.value(candidate) { $1.unreadPaths() }
        guard let new = JSONTree(candidate), let written = JSONTree(try bytes(value)) else { return }
        let known = written.fieldPaths(withNulls: true).union(JSONTree(stored)?.fieldPaths(withNulls: true) ?? [])
        let added = (unread ?? new.fieldPaths()).subtracting(known).map { $0.map(\.keyText).joined(separator: ".") }
        guard let name = added.min()?.prefix(bytes: 200) else { return }
        throw InvalidConfiguration("the candidate adds the key \"\(String(name).visible())\", which nothing reads")
    }

    /// Decodes a value like ``decode(_:in:)``, and describes what its author has typed without effect.
    func decodeWithSlips(_ stored: [UInt8], in place: String) throws -> (value: Value, slips: String?) {
        let (value, slips): (Value, String??)
        do {
            (value, slips) = try self.value(stored) { SettingSlips($0, readBy: $1).description }
        } catch let error as Swift.DecodingError {
            // A type's own decoder may not say where its JSON is malformed.
            do throws(JSONDocument.SyntaxError) { if defaults != nil { _ = try JSONDocument(stored) } } catch {
                throw Swift.DecodingError(error).naming(place)
            }
            throw error.naming(place)
        }
        if let slips { return (value, slips) }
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
