/// The entries of a PKCS12 file, once the TLS library has decrypted them, with the meaning that Java gives them.
///
/// ```
/// bag = identifier | [0] value | attributes?          certificate = type | [0] octets
/// ```
///
/// Source: RFC 7292, 4.2; the mark of a trusted entry is Oracle's.
package struct PKCS12Bags {
    package enum Kind: Equatable {
        /// With its PKCS8.
        case plainKey([UInt8])
        case encryptedKey
        case other
    }

    /// All of them, in the order of the file.
    package private(set) var certificates: [[UInt8]] = []
    /// Those that are entries of their own, as `keytool -importcert` makes them.
    package private(set) var marked: [[UInt8]] = []

    package init() {}

    /// Keeps the certificate of a bag, if it has one.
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
