/// A subject alternative name (SAN) of a certificate. As an `x509` id it is written like `DNS:shop.example`, which
/// cannot be confused with a subject name.
package struct AlternativeName: Equatable, Sendable, CustomStringConvertible {
    /// The supported kinds of name, in order of preference for identifying a certificate that has no subject.
    package enum Kind: String, CaseIterable, Sendable { case uri, dns, email, ip }

    package let kind: Kind
    package let value: String

    /// Decodes a name. Returns `nil` for unsupported kinds and for bytes that are not printable ASCII, because
    /// replacing such bytes could make two different names equal.
    init?(_ name: DER) {
        let bytes = Array(name.content)
        let kinds: [UInt8: Kind] = [DER.Tag.uri: .uri, DER.Tag.hostName: .dns, DER.Tag.email: .email]
        if let kind = kinds[name.tag] {
            self.init(kind, bytes)
        } else if name.tag == DER.Tag.address, bytes.count == 4 {
            self.init(.ip, Array(bytes.map { String($0) }.joined(separator: ".").utf8))
        } else if name.tag == DER.Tag.address, bytes.count == 16 {
            let groups = stride(from: 0, to: 16, by: 2).map { bytes[$0...].prefix(2).hexDigits }
            self.init(.ip, Array(groups.joined(separator: ":").utf8))
        } else {
            return nil
        }
    }

    /// Parses a name that a user has written, such as `uri:spiffe://example.org/shop`.
    init?(_ text: String) {
        let start = text.utf8.prefix { $0 != UInt8(ascii: ":") }
        guard let kind = Kind(rawValue: String(decoding: start, as: UTF8.self).lowercased()) else { return nil }
        self.init(kind, Array(text.utf8.dropFirst(start.count + 1)))
    }

    private init?(_ kind: Kind, _ bytes: [UInt8]) {
        guard !bytes.isEmpty, bytes.allSatisfy({ 0x21..<0x7F ~= $0 }) else { return nil }
        let text = String(decoding: bytes, as: UTF8.self)
        self.kind = kind
        value = kind == .dns ? text.lowercased() : text
    }

    package var description: String { "\(kind.rawValue.uppercased()):\(value)" }
}
