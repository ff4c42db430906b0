import ConclaveCore

/// Tells which JSON objects in the encoding of a value are structs, and which are dictionaries or enums.
///
/// JSON does not show the difference, but defaults depend on it. A struct that lacks a key lacks a field, whereas a
/// dictionary that lacks a key has no such entry, and an enum has another case. The shape comes from the type's
/// encoder, because its decoder may never have been meant to see this value.
final class ValueShape {
    /// What the keys of an object are: none, the fields of a struct or of an enum's payload, data, or an enum's case.
    private enum Kind { case other, fields, entries, choice }

    private var kind = Kind.other
    private var hasFixedKeys = false
    private var members: [[UInt8]: ValueShape] = [:]
    /// The optional fields that the encoder has left out because they are `nil`.
    fileprivate var nils: [[UInt8]] = []
    fileprivate let codingPath: [any CodingKey]

    init(at codingPath: [any CodingKey] = []) { self.codingPath = codingPath }

    /// Returns the shape of a value, or `nil` if the value is not encoded through `Codable`.
    static func of<Value>(_ value: Value) -> ValueShape? {
        guard !isRawBytes(value), let content = value as? any Encodable else { return nil }
        let shape = ValueShape()
        shape.record(content)
        return shape
    }

    /// Returns the value's encoding with a `null` for each field that is `nil`, except in the objects that `old` has
    /// too.
    func markingNils(in tree: JSONTree, except old: JSONTree?) -> JSONTree {
        guard var values = tree.members else { return tree }
        for key in nils where kind == .fields && old?.members == nil && values[key] == nil { values[key] = .null }
        for (key, shape) in members {
            values[key] = values[key].map { shape.markingNils(in: $0, except: old?.members?[key]) }
        }
        return .object(values)
    }

    /// Returns the fields of `complete`, which is the encoding of the value that this shape describes.
    func fields(of complete: JSONTree) -> DefaultFields {
        // An enum with a hand-written encoding may use the same keys for different cases.
        guard kind != .other, let values = complete.members, kind != .choice || values.count == 1 else {
            return DefaultFields()
        }
        // The type's own conversions may rename keys, for example to snake case.
        let renamed = Dictionary(members.map { (NearestName.plain($0.key.keyText), $0.value) }) { first, _ in first }
        var fields = DefaultFields(own: kind == .fields ? values : [:], hasFixedKeys: hasFixedKeys)
        for (key, value) in values where value.members != nil {
            fields.nested[key] = (members[key] ?? renamed[NearestName.plain(key.keyText)])?.fields(of: value)
        }
        return fields
    }

    func record(_ value: some Encodable) {
        guard !TreeDecoder.isLeaf(type(of: value)) else { return }
        let mirror = Mirror(reflecting: value)
        if mirror.displayStyle == .enum { kind = .choice }
        if mirror.displayStyle == .dictionary, kind == .other { kind = .entries }
        // An encoder may throw without the `userInfo` of the type's own conversion. Its keys until then still count.
        try? value.encode(to: Recorder(shape: self))
        for property in mirror.children where kind == .fields { kind = kind(ofWrapped: property.value) ?? kind }
    }

    /// Returns the kind of an enum or a dictionary that has exactly this object's keys. A wrapper can hand its encoder
    /// to such a value, which the encoder does not see.
    private func kind(ofWrapped value: Any) -> Kind? {
        let mirror = Mirror(reflecting: value)
        switch mirror.displayStyle {
        case .enum where members.count == 1:
            let choice = ValueShape(at: codingPath)
            if let value = value as? any Encodable { choice.record(value) }
            return choice.members.keys == members.keys ? .choice : nil
        case .dictionary where !hasFixedKeys:
            let keys = (value as? [AnyHashable: Any] ?? [:]).keys.map {
                ($0.base as? any CodingKeyRepresentable)?.codingKey.stringValue ?? "\($0)"
            }
            return Set(keys.map { Array($0.utf8) }) == Set(members.keys) ? .entries : nil
        case .optional, .struct:
            return mirror.children.count == 1 ? mirror.children.first.flatMap { kind(ofWrapped: $0.value) } : nil
        default: return nil
        }
    }

    fileprivate func member(_ key: any CodingKey) -> ValueShape {
        let shape = members[Array(key.stringValue.utf8)] ?? ValueShape(at: codingPath + [key])
        members[Array(key.stringValue.utf8)] = shape
        return shape
    }

    fileprivate func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        (kind, hasFixedKeys) = (kind == .other ? .fields : kind, hasFixedKeys || Key.isFixed)
        return KeyedEncodingContainer(KeyedRecorder(shape: self))
    }
}

// The containers spell out the methods for 128-bit integers, because the protocols' own versions only throw.

private struct Recorder: Encoder, SingleValueEncodingContainer, UnkeyedEncodingContainer {
    let shape: ValueShape
    /// The elements of a list get no defaults.
    var isList = false
    var codingPath: [any CodingKey] { shape.codingPath }
    var count: Int { 0 }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        shape.container(keyedBy: type)
    }
    func nestedContainer<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        container(keyedBy: type)
    }
    func unkeyedContainer() -> any UnkeyedEncodingContainer { Self(shape: ValueShape(at: codingPath), isList: true) }
    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { self }
    func singleValueContainer() -> any SingleValueEncodingContainer { self }
    func superEncoder() -> any Encoder { self }
    func encodeNil() {}
    func encode(_ value: Int128) {}
    func encode(_ value: UInt128) {}
    func encode<Value: Encodable>(_ value: Value) { if !isList { shape.record(value) } }
}

private struct KeyedRecorder<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let shape: ValueShape
    var codingPath: [any CodingKey] { shape.codingPath }

    func encodeNil(forKey key: Key) {}
    func encode(_ value: Int128, forKey key: Key) {}
    func encode(_ value: UInt128, forKey key: Key) {}
    func encode<Value: Encodable>(_ value: Value, forKey key: Key) { shape.member(key).record(value) }
    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type, forKey key: Key
    ) -> KeyedEncodingContainer<Nested> { shape.member(key).container(keyedBy: type) }
    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
        superEncoder(forKey: key).unkeyedContainer()
    }
    func superEncoder() -> any Encoder { Recorder(shape: shape.member(SuperKey.super)) }
    func superEncoder(forKey key: Key) -> any Encoder { Recorder(shape: shape.member(key)) }

    // The protocol's own versions of these methods skip a `nil` without telling the container.
    func encodeIfPresent(_ value: Bool?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: String?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: Double?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: Float?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: Int?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: Int8?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: Int16?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: Int32?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: Int64?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: Int128?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: UInt?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: UInt8?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: UInt16?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: UInt32?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: UInt64?, forKey key: Key) { note(value, key) }
    func encodeIfPresent(_ value: UInt128?, forKey key: Key) { note(value, key) }
    func encodeIfPresent<Value: Encodable>(_ value: Value?, forKey key: Key) { note(value, key) }

    private func note(_ value: (some Encodable)?, _ key: Key) {
        if let value { shape.member(key).record(value) } else { shape.nils.append(Array(key.stringValue.utf8)) }
    }
}

private enum SuperKey: CodingKey { case `super` }
