/// One DER-encoded value, as used in certificates: `tag (1 byte) | length (1 to 4 bytes) | content`.
///
/// Values are parsed one level at a time, so deep nesting cannot overflow the stack. Source: ITU-T X.690.
struct DER {
    enum Tag {
        static let boolean: UInt8 = 0x01
        static let integer: UInt8 = 0x02
        static let bits: UInt8 = 0x03
        static let octets: UInt8 = 0x04
        static let identifier: UInt8 = 0x06
        static let utf8: UInt8 = 0x0C
        static let printable: UInt8 = 0x13
        static let teletex: UInt8 = 0x14
        static let ascii: UInt8 = 0x16
        static let utcTime: UInt8 = 0x17
        static let generalizedTime: UInt8 = 0x18
        static let general: UInt8 = 0x1B
        static let utf16: UInt8 = 0x1E
        static let sequence: UInt8 = 0x30
        static let set: UInt8 = 0x31
        static let email: UInt8 = 0x81
        static let hostName: UInt8 = 0x82
        static let uri: UInt8 = 0x86
        static let address: UInt8 = 0x87
        static let version: UInt8 = 0xA0
        static let extensions: UInt8 = 0xA3
    }

    static let malformed = SecurityError("it is not valid DER")

    let tag: UInt8
    let content: ArraySlice<UInt8>
    /// The complete encoding, including the tag and the length.
    let whole: ArraySlice<UInt8>

    /// Parses the value at the start of `bytes`.
    init(_ bytes: ArraySlice<UInt8>) throws(SecurityError) {
        var rest = bytes
        guard let tag = rest.popFirst(), tag & 0x1F != 0x1F, let first = rest.popFirst() else { throw Self.malformed }
        var length = Int(first)
        if first >= 0x80 {
            let count = length - 0x80
            guard (1...3).contains(count), count <= rest.count else { throw Self.malformed }
            length = rest.prefix(count).reduce(0) { $0 << 8 | Int($1) }
            rest.removeFirst(count)
        }
        guard length <= rest.count else { throw Self.malformed }
        self.tag = tag
        content = rest.prefix(length)
        whole = bytes[..<(rest.startIndex + length)]
    }

    /// Parses the content as a list of nested values. Throws if there are fewer than `count`.
    func parts(atLeast count: Int = 0) throws(SecurityError) -> [DER] {
        var (parts, rest) = ([DER](), content)
        while !rest.isEmpty {
            let part = try DER(rest)
            parts.append(part)
            rest.removeFirst(part.whole.count)
        }
        guard parts.count >= count else { throw Self.malformed }
        return parts
    }

    /// Parses this value as a list of extensions or attributes, and maps each entry's OID to the content of its last
    /// field.
    func entries() throws(SecurityError) -> [String: ArraySlice<UInt8>] {
        var entries: [String: ArraySlice<UInt8>] = [:]
        for entry in try parts() {
            let parts = try entry.parts(atLeast: 2)
            entries[try parts[0].identifier()] = parts[parts.count - 1].content
        }
        return entries
    }

    /// Decodes this value as an object identifier in dotted form, such as `2.5.4.3`.
    func identifier() throws(SecurityError) -> String {
        guard tag == Tag.identifier, let last = content.last, last < 0x80 else { throw Self.malformed }
        // Use 128-bit components, because an OID that is derived from a UUID needs them.
        var numbers: [UInt128] = []
        var number: UInt128 = 0
        for byte in content {
            guard number.leadingZeroBitCount >= 7 else { throw Self.malformed }
            number = number << 7 | UInt128(byte & 0x7F)
            guard byte < 0x80 else { continue }
            let root = min(2, number / 40)
            numbers += numbers.isEmpty ? [root, number - 40 * root] : [number]
            number = 0
        }
        return numbers.map { String($0) }.joined(separator: ".")
    }

    /// Encodes a value whose content is the concatenation of `parts`.
    static func make(_ tag: UInt8, _ parts: [UInt8]...) -> [UInt8] {
        let content = Array(parts.joined())
        guard content.count >= 0x80 else { return [tag, UInt8(content.count)] + content }
        let length = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: content.count >> $0) }.drop { $0 == 0 }
        let head: [UInt8] = [tag, 0x80 | UInt8(length.count)]
        return head + Array(length) + content
    }
}
