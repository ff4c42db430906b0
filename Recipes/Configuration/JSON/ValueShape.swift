/// Tells which JSON objects in the encoding of a value are structs, and which are dictionaries or enums.
///
/// JSON does not show the difference, but defaults depend on it. A struct that lacks a key lacks a field, whereas a
/// dictionary that lacks a key has no such entry, and an enum has another case.
final class ValueShape {
    private enum Kind {
        /// The value is not encoded as an object.
        case other
        /// The keys are the fields of a struct, a class or an enum's payload.
        case fields
        /// The keys are data, as in a dictionary.
        case entries
        /// The key names the case of an enum.
        case choice
    }

    private var kind = Kind.other
    private var members: [[UInt8]: ValueShape] = [:]

    private init() {}

    /// Finds the shape of a value by encoding it.
    init(of value: some Encodable) throws { try record(value) }

    /// Returns the fields of `complete`, which is the encoding of the value that this shape describes.
    func fields(of complete: JSONTree) -> DefaultFields {
        guard kind != .other, case .object(let values) = complete else { return DefaultFields() }
        var fields = DefaultFields(own: kind == .fields ? values : [:])
        // An enum with a hand-written encoding may use the same keys for different cases.
        guard kind != .choice || values.count == 1 else { return fields }
        for (key, value) in values { fields.nested[key] = members[key]?.fields(of: value) }
        return fields
    }

    fileprivate func record(_ value: some Encodable) throws {
        // These types encode themselves by passing themselves to a container, which would never end.
        if value is any BinaryInteger || value is any BinaryFloatingPoint || value is String || value is Bool { return }
        if Mirror(reflecting: value).displayStyle == .enum { kind = .choice }
        try value.encode(to: Recorder(shape: self))
    }

    fileprivate func member(_ name: String) -> ValueShape {
        let shape = members[Array(name.utf8)] ?? ValueShape()
        members[Array(name.utf8)] = shape
        return shape
    }

    fileprivate func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        // The key type of a struct accepts only the names of its fields, and that of a dictionary accepts any string.
        if kind == .other { kind = Key(stringValue: "\u{0}") == nil ? .fields : .entries }
        return KeyedEncodingContainer(KeyedRecorder(shape: self))
    }

    /// A shape for the elements of a list, which get no defaults.
    fileprivate static var discarded: ValueShape { ValueShape() }
}

private struct Recorder: Encoder, SingleValueEncodingContainer {
    let shape: ValueShape
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        shape.container(keyedBy: type)
    }
    func unkeyedContainer() -> any UnkeyedEncodingContainer { ListRecorder() }
    func singleValueContainer() -> any SingleValueEncodingContainer { self }
    func encodeNil() {}
    func encode<Value: Encodable>(_ value: Value) throws { try shape.record(value) }
}

private struct KeyedRecorder<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let shape: ValueShape
    var codingPath: [any CodingKey] { [] }

    func encodeNil(forKey key: Key) {}
    func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
        try shape.member(key.stringValue).record(value)
    }
    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type, forKey key: Key
    ) -> KeyedEncodingContainer<Nested> {
        shape.member(key.stringValue).container(keyedBy: type)
    }
    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer { ListRecorder() }
    func superEncoder() -> any Encoder { Recorder(shape: shape.member("super")) }
    func superEncoder(forKey key: Key) -> any Encoder { Recorder(shape: shape.member(key.stringValue)) }
}

private struct ListRecorder: UnkeyedEncodingContainer {
    var codingPath: [any CodingKey] { [] }
    var count: Int { 0 }

    func encodeNil() {}
    func encode<Value: Encodable>(_ value: Value) {}
    func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
        ValueShape.discarded.container(keyedBy: type)
    }
    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { self }
    func superEncoder() -> any Encoder { Recorder(shape: .discarded) }
}
