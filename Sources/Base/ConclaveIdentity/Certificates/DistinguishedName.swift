/// Formats certificate subjects as the text that serves as an id in the `x509` scheme.
///
/// The format matches Java's `X500Principal.getName()`, because ACLs stored by Apache ZooKeeper use that format.
/// OpenSSL formats the same name differently. Source: RFC 2253.
package enum DistinguishedName {
    private static let keywords = [
        "2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O",
        "2.5.4.11": "OU", "0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
    ]
    /// Attribute types that users may write by name, but that Java formats as a numeric OID.
    private static let aliases: [String: (identifier: String, tag: UInt8)] = [
        "EMAILADDRESS": ("1.2.840.113549.1.9.1", DER.Tag.ascii), "SERIALNUMBER": ("2.5.4.5", DER.Tag.printable),
    ]
    private static let (space, backslash, quote) = (UInt8(ascii: " "), UInt8(ascii: "\\"), UInt8(ascii: "\""))

    // MARK: From a certificate

    static func text(of name: DER) throws(SecurityError) -> String {
        var names: [String] = []
        for relative in try name.parts().reversed() {
            var texts: [String] = []
            for attribute in try relative.parts(atLeast: 1) {
                let pair = try attribute.parts(atLeast: 2)
                let type = try pair[0].identifier()
                let value = keywords[type] == nil ? nil : string(pair[1]).map(escaped)
                texts.append("\(keywords[type] ?? type)=\(value ?? "#" + pair[1].whole.hexDigits)")
            }
            names.append(texts.joined(separator: "+"))
        }
        return names.joined(separator: ",")
    }

    /// Decodes a string value, or returns `nil` if it is not valid text. Invalid bytes are not replaced, because that
    /// could make two different names equal.
    private static func string(_ value: DER) -> String? {
        switch value.tag {
        case DER.Tag.utf8, DER.Tag.printable, DER.Tag.ascii, DER.Tag.general, DER.Tag.teletex:
            return String(validating: value.content, as: UTF8.self)
        case DER.Tag.utf16 where value.content.count.isMultiple(of: 2):
            let bytes = value.content.map { UInt16($0) }
            let units = stride(from: 0, to: bytes.count, by: 2).map { bytes[$0] << 8 | bytes[$0 + 1] }
            return String(validating: units, as: UTF16.self)
        default: return nil
        }
    }

    private static func escaped(_ value: String) -> String {
        let bytes = Array(value.utf8)
        let isInner = { (byte: UInt8) in byte != space && byte != UInt8(ascii: "\r") }
        let (first, last) = (bytes.firstIndex(where: isInner) ?? bytes.count, bytes.lastIndex(where: isInner) ?? -1)
        var text: [UInt8] = []
        for (index, byte) in bytes.enumerated() {
            if byte == 0 || index < first || index > last || ",=+<>#;\"\\".utf8.contains(byte) {
                text.append(backslash)
            }
            text += byte == 0 ? Array("00".utf8) : [byte]
        }
        return String(decoding: text, as: UTF8.self)
    }

    // MARK: From user input

    /// Normalises a name that a user has written to the format used for certificates. For example, `cn=alice, o="Ops,
    /// North"` becomes `CN=alice,O=Ops\, North`.
    ///
    /// - Returns: `nil` if the text is neither a distinguished name nor an ``AlternativeName``.
    package static func canonical(_ text: String) -> String? {
        if let name = AlternativeName(text) { return name.description }
        var (rest, name) = (Array(text.utf8)[...], "")
        while let attribute = attribute(&rest) {
            name += attribute
            guard let separator = rest.popFirst() else { return name }
            guard isSeparator(separator) else { return nil }
            name += separator == UInt8(ascii: "+") ? "+" : ","
        }
        return nil
    }

    private static func isSeparator(_ byte: UInt8) -> Bool { ",;+".utf8.contains(byte) }

    private static func attribute(_ rest: inout ArraySlice<UInt8>) -> String? {
        guard let equals = rest.firstIndex(of: UInt8(ascii: "=")) else { return nil }
        let written = String(decoding: rest[..<equals].filter { $0 != space }, as: UTF8.self).uppercased()
        let type = keywords[written] ?? aliases[written]?.identifier ?? written
        let hasKeyword = keywords.values.contains(type)
        let numbers = type.split(separator: ".", omittingEmptySubsequences: false)
        guard hasKeyword || numbers.count > 1 && numbers.allSatisfy({ UInt128($0) != nil }) else { return nil }
        rest = rest[(equals + 1)...].drop { $0 == space }
        defer { rest = rest.drop { $0 == space } }
        if rest.first == UInt8(ascii: "#") {
            let digits = rest.dropFirst().prefix { digit($0) != nil }
            rest.removeFirst(1 + digits.count)
            guard !digits.isEmpty, digits.count.isMultiple(of: 2) else { return nil }
            return type + "=#" + String(decoding: digits, as: UTF8.self).lowercased()
        }
        guard let bytes = value(&rest), let text = String(validating: bytes, as: UTF8.self) else { return nil }
        if hasKeyword { return type + "=" + escaped(text) }
        // Only the aliases have a known DER string type. For any other attribute, the encoding cannot be derived from
        // the text.
        return aliases[written].map { type + "=#" + DER.make($0.tag, bytes).hexDigits }
    }

    private static func value(_ rest: inout ArraySlice<UInt8>) -> [UInt8]? {
        let isQuoted = rest.first == quote
        if isQuoted { rest.removeFirst() }
        var bytes: [UInt8] = []
        // The length of the value without unescaped trailing spaces.
        var meant = 0
        while let byte = rest.first, isQuoted || !isSeparator(byte) {
            rest.removeFirst()
            if byte == quote { return isQuoted ? bytes : nil }
            if byte != backslash {
                bytes.append(byte)
            } else if let high = rest.first.flatMap(digit), let low = rest.dropFirst().first.flatMap(digit) {
                bytes.append(high << 4 | low)
                rest.removeFirst(2)
            } else {
                guard let next = rest.popFirst() else { return nil }
                bytes.append(next)
            }
            if byte != space { meant = bytes.count }
        }
        return isQuoted ? nil : Array(bytes[..<meant])
    }

    private static func digit(_ byte: UInt8) -> UInt8? {
        Character(Unicode.Scalar(byte)).hexDigitValue.map { UInt8($0) }
    }
}
