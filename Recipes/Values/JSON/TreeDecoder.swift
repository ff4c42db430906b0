import ConclaveClient
import ConclaveCore

/// Decodes a type from parsed JSON, and records what the type's decoder asks for.
///
/// Each object and list that the type reads gets a decoder of its own. Afterwards, these decoders show which keys were
/// missing or unread (``SettingSlips``). A missing field that the type asks for by name comes from the defaults. The
/// decoders throw the same cases of `DecodingError` as `JSONDecoder`, but always with
/// the field and the expected type.
///
/// `JSONDecoder` has no defaults, and adding them around it changes the meaning of stored settings. Neither merging
/// over the default nor supplying each key that it misses can tell a struct from a dictionary, an enum or an optional.
final class TreeDecoder: Decoder {
    /// A member of the object, or an element of the list.
    struct Entry {
        /// The index of the value's token. A member's key precedes it.
        let index: Int
        var isRead = false
        /// The value's decoder. Plain values such as numbers are read without one.
        var decoder: TreeDecoder?
    }

    let document: JSONDocument
    /// The index of the value's token in the document.
    let index: Int
    let codingPath: [any CodingKey]
    let defaults: DefaultFields?
    private(set) var entries: [Entry]
    /// The keys that the type has asked for although the object lacks them, whether or not they have a default.
    private(set) var absentKeys: [String] = []
    /// Whether the type has opened the object at all, with a fixed set of keys, and to list the keys that are present.
    fileprivate var access = (isOpened: false, hasFixedKeys: false, listsKeys: false)
    fileprivate var expectedType: (any Decodable.Type)?
    /// The entry at which the search for a key begins, because types mostly ask for the keys in the stored order.
    private var cursor = 0
    /// The entries by their keys, once a large object has been asked for a key out of order.
    private var places: [NodeName: Int]?

    /// The keys of a larger object are looked up in a dictionary, instead of being compared one by one.
    private static let comparedKeys = 16

    init(
        _ document: JSONDocument, index: Int = 0, at codingPath: [any CodingKey] = [], defaults: DefaultFields? = nil
    ) {
        (self.document, self.index, self.codingPath, self.defaults) = (document, index, codingPath, defaults)
        let keyTokens = document.tokens[index].kind == .object ? 1 : 0
        entries =
            document.tokens[index].end > index + 1
            ? document.entries(of: index).map { Entry(index: $0 + keyTokens) } : []
    }

    /// Creates a decoder for a value that is not stored.
    fileprivate convenience init(_ tree: JSONTree, at codingPath: [any CodingKey], defaults: DefaultFields? = nil) {
        // The tree is `null` or a part of the default value, which the same parser has accepted with the same limits.
        guard let document = try? JSONDocument(tree.bytes) else {
            preconditionFailure("a JSON tree was written in a form that cannot be parsed")
        }
        self.init(document, at: codingPath, defaults: defaults)
    }

    var kind: JSONDocument.Token.Kind { document.tokens[index].kind }
    /// The value as a tree. Cost: O(n).
    var tree: JSONTree { document.tree(at: index) }

    /// Whether the type has read the keys as fields, and not as data like those of a dictionary.
    var hasFields: Bool { access.isOpened && (access.hasFixedKeys || !access.listsKeys) }

    /// Returns the keys that lead to each field that the type has not asked for. Positions in lists are left out.
    func unreadPaths(below path: [[UInt8]] = []) -> Set<[[UInt8]]> {
        entries.reduce(into: []) { paths, entry in
            let inner = kind == .object ? path + [document.bytes(at: entry.index - 1)] : path
            paths.formUnion(entry.decoder?.unreadPaths(below: inner) ?? (hasFields && !entry.isRead ? [inner] : []))
        }
    }

    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard kind == .object else { throw mismatch(expectedType ?? Key.self) }
        (access.isOpened, access.hasFixedKeys) = (true, access.hasFixedKeys || Key.isFixed)
        return KeyedDecodingContainer(Members(decoder: self))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard kind == .array else { throw mismatch(expectedType ?? [Any].self) }
        return Elements(decoder: self)
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { SingleValue(decoder: self) }

    func value<Value: Decodable>(_ type: Value.Type) throws -> Value {
        if let leaf = try leaf(type) { return leaf }
        expectedType = type
        do {
            return try Value(from: self)
        } catch Swift.DecodingError.dataCorrupted(let refusal)
            where refusal.underlyingError == nil && refusal.codingPath.count == codingPath.count
        {
            throw Swift.DecodingError.dataCorrupted(context(requiring: "a valid \(type)", refusal.debugDescription))
        }
    }

    /// Returns the error for a JSON value of the wrong kind.
    func mismatch(_ type: Any.Type, requiring requirement: String? = nil) -> Swift.DecodingError {
        let context = context(requiring: requirement ?? "of the type \(type)")
        return document.isNull(at: index) ? .valueNotFound(type, context) : .typeMismatch(type, context)
    }

    func context(requiring requirement: String, _ description: String? = nil) -> Swift.DecodingError.Context {
        .init(
            codingPath: codingPath, debugDescription: description ?? "The value is not \(requirement).",
            underlyingError: CodingErrorText.Requirement(requirement))
    }

    /// Returns the place of the entry with a key, and records that the type has asked for the key.
    fileprivate func find(_ name: String) -> Int? {
        guard let place = place(of: name) else {
            if absentKeys.last != name { absentKeys.append(name) }
            return nil
        }
        (cursor, entries[place].isRead) = (place, true)
        return place
    }

    private func place(of name: String) -> Int? {
        let (count, isLarge) = (entries.count, entries.count > Self.comparedKeys)
        var text = name
        let near = text.withUTF8 { bytes -> Int? in
            for step in 0..<(isLarge ? 2 : count) {
                let place = cursor + step < count ? cursor + step : cursor + step - count
                let key = document.tokens[entries[place].index - 1].content
                if key.count == bytes.count,
                    bytes.indices.allSatisfy({ bytes[$0] == document.text[key.lowerBound + $0] })
                {
                    return place
                }
            }
            return nil
        }
        guard near == nil, isLarge else { return near }
        if places == nil {
            let names = entries.map { NodeName(document.string(at: $0.index - 1)) }
            places = Dictionary(zip(names, 0...)) { first, _ in first }
        }
        return places?[NodeName(name)]
    }

    /// Returns the decoder of a stored member, or else of its default.
    fileprivate func member(_ key: any CodingKey) -> TreeDecoder? {
        let name = defaults == nil ? [] : Array(key.stringValue.utf8)
        if let place = find(key.stringValue) { return decoder(at: place, key, defaults?.nested[name]) }
        return defaults?.own[name].map { TreeDecoder($0, at: codingPath + [key], defaults: defaults?.nested[name]) }
    }

    fileprivate func decoder(at place: Int, _ key: any CodingKey, _ defaults: DefaultFields? = nil) -> TreeDecoder {
        if let known = entries[place].decoder { return known }
        var path: [any CodingKey] = []
        path.reserveCapacity(codingPath.count + 1)
        path += codingPath
        path.append(key)
        let new = TreeDecoder(document, index: entries[place].index, at: path, defaults: defaults)
        entries[place].decoder = new
        return new
    }
}

/// A type whose value does not depend on the order in which it reads its keys.
private protocol Unordered {}

extension Dictionary: Unordered {}

extension CodingKey {
    /// Whether this type accepts only certain names, as a struct's keys do. A dictionary's key type accepts any string.
    static var isFixed: Bool { Self(stringValue: "\u{0}") == nil }
}

/// The key of a list's element or of a superclass, named as `JSONDecoder` names it.
private struct PlainKey: CodingKey {
    private var name = ""
    private(set) var intValue: Int?

    init(stringValue: String) { name = stringValue }
    init(intValue: Int) { self.intValue = intValue }

    var stringValue: String { intValue.map { "Index \($0)" } ?? name }
}

// The containers spell out the methods for 128-bit integers, because the protocols' own versions only throw.

private struct SingleValue: SingleValueDecodingContainer {
    let decoder: TreeDecoder
    var codingPath: [any CodingKey] { decoder.codingPath }

    func decodeNil() -> Bool { decoder.document.isNull(at: decoder.index) }
    func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try decoder.value(type) }
    func decode(_ type: Int128.Type) throws -> Int128 { try decoder.value(type) }
    func decode(_ type: UInt128.Type) throws -> UInt128 { try decoder.value(type) }
}

private struct Members<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let decoder: TreeDecoder
    var codingPath: [any CodingKey] { decoder.codingPath }
    var allKeys: [Key] {
        decoder.access.listsKeys = true
        // A dictionary or an enum sees only the stored keys. A type with fixed keys sees its defaults too, except for a
        // single one in its own list of keys, which is how an enum looks.
        let fields = decoder.defaults.flatMap { $0.hasFixedKeys && ($0.own.count > 1 || !Key.isFixed) ? $0 : nil }
        let stored = decoder.entries.map { decoder.document.string(at: $0.index - 1) }
        let all = fields.map { Set(names: stored + $0.own.keys.map(\.keyText)).map(\.text) } ?? stored
        // A dictionary forgets the order, and is faster if it asks for its keys as they are stored.
        let names = fields == nil && decoder.expectedType is any Unordered.Type ? all : all.inByteOrder()
        return names.compactMap { Key(stringValue: $0) }
    }

    func contains(_ key: Key) -> Bool {
        let name = key.stringValue
        return decoder.find(name) != nil || decoder.defaults?.own[Array(name.utf8)] != nil
    }
    func decodeNil(forKey key: Key) throws -> Bool {
        guard let place = decoder.find(key.stringValue) else { return try member(key).tree == .null }
        return decoder.document.isNull(at: decoder.entries[place].index)
    }
    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
        let plain = decoder.find(key.stringValue).flatMap {
            decoder.document.plain(type, at: decoder.entries[$0].index)
        }
        return try plain ?? member(key).value(type)
    }
    func decode(_ type: Int128.Type, forKey key: Key) throws -> Int128 { try member(key).value(type) }
    func decode(_ type: UInt128.Type, forKey key: Key) throws -> UInt128 { try member(key).value(type) }
    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type, forKey key: Key
    ) throws -> KeyedDecodingContainer<Nested> { try member(key).container(keyedBy: type) }
    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
        try member(key).unkeyedContainer()
    }
    func superDecoder() -> any Decoder { memberOrNull(PlainKey(stringValue: "super")) }
    func superDecoder(forKey key: Key) -> any Decoder { memberOrNull(key) }

    private func memberOrNull(_ key: any CodingKey) -> TreeDecoder {
        decoder.member(key) ?? TreeDecoder(.null, at: codingPath + [key])
    }

    private func member(_ key: Key) throws -> TreeDecoder {
        if let member = decoder.member(key) { return member }
        throw Swift.DecodingError.keyNotFound(
            key, .init(codingPath: codingPath, debugDescription: "The key \"\(key.stringValue)\" is missing."))
    }
}

private struct Elements: UnkeyedDecodingContainer {
    let decoder: TreeDecoder
    var currentIndex = 0
    var codingPath: [any CodingKey] { decoder.codingPath }
    var count: Int? { decoder.entries.count }
    var isAtEnd: Bool { currentIndex == decoder.entries.count }

    mutating func decodeNil() throws -> Bool {
        let isNull = try take { $0.document.isNull(at: $0.index) }
        if !isNull { currentIndex -= 1 }
        return isNull
    }
    mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        guard !isAtEnd, let value = decoder.document.plain(type, at: decoder.entries[currentIndex].index) else {
            return try take { try $0.value(type) }
        }
        currentIndex += 1
        return value
    }
    mutating func decode(_ type: Int128.Type) throws -> Int128 { try take { try $0.value(type) } }
    mutating func decode(_ type: UInt128.Type) throws -> UInt128 { try take { try $0.value(type) } }
    mutating func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) throws -> KeyedDecodingContainer<Nested>
    {
        try take { try $0.container(keyedBy: type) }
    }
    mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
        try take { try $0.unkeyedContainer() }
    }
    mutating func superDecoder() throws -> any Decoder { try take { $0 } }

    /// Reads the next element, and moves past it unless `read` throws.
    private mutating func take<Value>(_ read: (TreeDecoder) throws -> Value) throws -> Value {
        guard !isAtEnd else {
            throw TreeDecoder(.null, at: codingPath + [PlainKey(intValue: currentIndex)]).mismatch(Value.self)
        }
        let value = try read(decoder.decoder(at: currentIndex, PlainKey(intValue: currentIndex)))
        currentIndex += 1
        return value
    }
}
