/// Interprets the entries (bags) of a PKCS12 file as Java does, after the TLS library has decrypted them.
///
/// ```
/// bag = identifier | [0] value | attributes?          certificate = type | [0] octets
/// ```
///
/// Source: RFC 7292, 4.2. The attribute that marks an entry as trusted is an Oracle extension.
package struct PKCS12Bags {
    package enum Kind: Equatable {
        /// An unencrypted private key, in PKCS8 format.
        case plainKey([UInt8])
        case encryptedKey
        case other
    }

    /// All certificates, in file order.
    package private(set) var certificates: [[UInt8]] = []
    /// The certificates that are marked as trusted entries, as `keytool -importcert` creates them.
    package private(set) var marked: [[UInt8]] = []

    package init() {}

    /// Parses one bag, stores its certificate if it has one, and returns which kind of key it holds, if any.
    package mutating func take(_ bag: [UInt8]) throws(SecurityError) -> Kind {
        let parts = try DER(bag[...]).parts(atLeast: 2)
        switch try parts[0].identifier() {
        case "1.2.840.113549.1.12.10.1.1": return .plainKey(Array(parts[1].content))
        case "1.2.840.113549.1.12.10.1.2": return .encryptedKey
        case "1.2.840.113549.1.12.10.1.3":
            let value = try DER(parts[1].content).parts(atLeast: 2)
            guard try value[0].identifier() == "1.2.840.113549.1.9.22.1" else { return .other }
            let certificate = Array(try DER(value[1].content).content)
            certificates.append(certificate)
            if parts.count > 2, try parts[2].entries()["2.16.840.1.113894.746875.1.1"] != nil {
                marked.append(certificate)
            }
            return .other
        default: return .other
        }
    }
}
