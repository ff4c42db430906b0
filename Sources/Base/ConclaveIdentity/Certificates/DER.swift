/// One value in the encoding of certificates: `tag (1) | length (1 to 4) | content`.
///
/// Reads one level at a time, so nesting costs no stack. Source: ITU-T X.690.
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
        static let shortTime: UInt8 = 0x17
        static let longTime: UInt8 = 0x18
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
    /// With tag and length.
    let whole: ArraySlice<UInt8>

    /// Reads the value that the bytes begin with.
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

    /// The values inside this one.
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

    /// This value as a list of extensions or attributes: the content of each one's last part, by its identifier.
    func entries() throws(SecurityError) -> [String: ArraySlice<UInt8>] {
        var entries: [String: ArraySlice<UInt8>] = [:]
        for entry in try parts() {
            let parts = try entry.parts(atLeast: 2)
            entries[try parts[0].identifier()] = parts[parts.count - 1].content
        }
        return entries
    }

    /// An object identifier with dots: `2.5.4.3`.
    func identifier() throws(SecurityError) -> String {
        guard tag == Tag.identifier, let last = content.last, last < 0x80 else { throw Self.malformed }
        // Identifiers that are made of a UUID have a number of 128 bits.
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

    /// Writes a value whose content is the parts, one after the other.
    static func make(_ tag: UInt8, _ parts: [UInt8]...) -> [UInt8] {
        let content = Array(parts.joined())
        guard content.count >= 0x80 else { return [tag, UInt8(content.count)] + content }
        let length = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: content.count >> $0) }.drop { $0 == 0 }
        let head: [UInt8] = [tag, 0x80 | UInt8(length.count)]
        return head + Array(length) + content
    }
}
