import ConclaveClient
import ConclaveCore

/// Decodes a type from parsed JSON, and records what the type's decoder asks for.
///
/// Each JSON value that the type reads gets a decoder of its own. Afterwards, these decoders show which keys were
/// missing or unread (``SettingSlips``). A missing field that the type asks for by name comes from the defaults. The
/// decoders throw the same cases of `DecodingError` as `JSONDecoder`, but always with
/// the field and the expected type.
final class TreeDecoder: Decoder {
    let tree: JSONTree
    let codingPath: [any CodingKey]
    let defaults: DefaultFields?
    /// The decoders of the members that the type has asked for.
    private(set) var members: [[UInt8]: TreeDecoder] = [:]
    /// The keys that the type has asked for in vain.
    private(set) var absentKeys: [[UInt8]] = []
    /// The decoders of the elements that the type has asked for.
    private(set) var elements: [TreeDecoder] = []
    /// Whether the type has opened the object at all, with a fixed set of keys, and to list the keys that are present.
    fileprivate var access = (isOpened: false, hasFixedKeys: false, listsKeys: false)
    private var expectedType: (any Decodable.Type)?

    init(_ tree: JSONTree, at codingPath: [any CodingKey] = [], defaults: DefaultFields? = nil) {
        (self.tree, self.codingPath, self.defaults) = (tree, codingPath, defaults)
    }

    /// Whether the type has read the keys as fields, and not as data like those of a dictionary.
    var hasFields: Bool { access.isOpened && (access.hasFixedKeys || !access.listsKeys) }

    /// Returns the keys that lead to each field that the type has not asked for. Positions in lists are left out.
    func unreadPaths(below path: [[UInt8]] = []) -> Set<[[UInt8]]> {
        var paths = Set(elements.flatMap { $0.unreadPaths(below: path) })
        for (key, _) in tree.members ?? [:] {
            paths.formUnion(members[key]?.unreadPaths(below: path + [key]) ?? (hasFields ? [path + [key]] : []))
        }
        return paths
    }

    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard tree.members != nil else { throw mismatch(expectedType ?? Key.self) }
        (access.isOpened, access.hasFixedKeys) = (true, access.hasFixedKeys || Key.isFixed)
        return KeyedDecodingContainer(Members(decoder: self))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard let all = tree.elements else { throw mismatch(expectedType ?? [Any].self) }
        return Elements(decoder: self, all: all)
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
        return tree == .null ? .valueNotFound(type, context) : .typeMismatch(type, context)
    }

    func context(requiring requirement: String, _ description: String? = nil) -> Swift.DecodingError.Context {
        .init(
            codingPath: codingPath, debugDescription: description ?? "The value is not \(requirement).",
            underlyingError: CodingErrorText.Requirement(requirement))
    }

    fileprivate func member(_ key: any CodingKey) -> TreeDecoder? {
        let name = Array(key.stringValue.utf8)
        if let known = members[name] { return known }
        guard let value = tree.members?[name] ?? defaults?.own[name] else {
            absentKeys.append(name)
            return nil
        }
        let member = TreeDecoder(value, at: codingPath + [key], defaults: defaults?.nested[name])
        members[name] = member
        return member
    }

    fileprivate func element(_ value: JSONTree, at index: Int) -> TreeDecoder {
        if index == elements.count { elements.append(TreeDecoder(value, at: codingPath + [PlainKey(intValue: index)])) }
        return elements[index]
    }
}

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

    func decodeNil() -> Bool { decoder.tree == .null }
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
        let tree = fields?.complete(decoder.tree) { $0 } ?? decoder.tree
        return tree.sortedMembers.compactMap { Key(stringValue: $0.key.keyText) }
    }

    func contains(_ key: Key) -> Bool { decoder.member(key) != nil }
    func decodeNil(forKey key: Key) throws -> Bool { try member(key).tree == .null }
    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value { try member(key).value(type) }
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
    let all: [JSONTree]
    var currentIndex = 0
    var codingPath: [any CodingKey] { decoder.codingPath }
    var count: Int? { all.count }
    var isAtEnd: Bool { currentIndex == all.count }

    mutating func decodeNil() throws -> Bool {
        let isNull = try take { $0.tree == .null }
        if !isNull { currentIndex -= 1 }
        return isNull
    }
    mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try take { try $0.value(type) } }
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
        let value = try read(decoder.element(all[currentIndex], at: currentIndex))
        currentIndex += 1
        return value
    }
}
