import ConclaveCore

/// A key store in Java's format JKS.
///
/// ```
/// file        = FEEDFEED | int version 2 | int count | entry… | SHA-1 (20)
/// entry       = int 1 | text alias | long date | buffer protected key | int count | certificate…
///             | int 2 | text alias | long date | certificate
/// certificate = text type | buffer DER                          a text has a length of 2 bytes
/// ```
package struct JavaKeyStore {
    package static let magic: [UInt8] = [0xFE, 0xED, 0xFE, 0xED]
    package static let wrongPassword = SecurityError("the password does not open it")
    package static let otherKeyPassword = SecurityError(
        "the store opens, but its key has another password; use keytool -keypasswd to make them equal")

    /// A private key with its certificates.
    package struct Entry {
        package let chain: [[UInt8]]
        fileprivate let protectedKey: [UInt8]
    }

    /// The certificates stored as trusted entries, as opposed to those in a private key's chain.
    package private(set) var trusted: [[UInt8]] = []
    package private(set) var entries: [Entry] = []
    /// The store's password, encoded as big-endian UTF-16.
    private let password: [UInt8]
    private let hasPassword: Bool

    private static let hashBytes = 20

    /// Parses a key store. Without a password the checksum is not verified, but the certificates are still readable
    /// because they are not encrypted.
    package init(_ bytes: [UInt8], password: String?) throws(SecurityError) {
        self.password = (password ?? "").utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
        hasPassword = password != nil
        let body = Array(bytes.dropLast(Self.hashBytes))
        var reader = ByteReader(body)
        do { try readEntries(&reader) } catch { throw SecurityError("it is a corrupt JKS file") }
        let checksum = SHA1.hash(self.password + Array("Mighty Aphrodite".utf8) + body)
        guard hasPassword, !checksum.isSameSecret(as: bytes.suffix(Self.hashBytes)) else { return }
        guard entries.contains(where: { (try? privateKey(of: $0)) != nil }) else { throw Self.wrongPassword }
        throw SecurityError("the password opens its key, but the store has another one, or is corrupt")
    }

    /// Decrypts an entry's private key and returns it in PKCS8 format. The stored layout is `salt (20 bytes) | key XOR
    /// keystream | checksum (20 bytes)`.
    package func privateKey(of entry: Entry) throws(SecurityError) -> [UInt8] {
        let parts = try DER(entry.protectedKey[...]).parts(atLeast: 2)
        guard try parts[0].parts(atLeast: 1)[0].identifier() == "1.3.6.1.4.1.42.2.17.1.1" else {
            throw SecurityError("its key is protected in an unknown way")
        }
        let sealed = parts[1].content
        var stream = Array(sealed.prefix(Self.hashBytes))
        var key = Array(sealed.dropFirst(Self.hashBytes).dropLast(Self.hashBytes))
        for index in key.indices {
            if index.isMultiple(of: Self.hashBytes) { stream = SHA1.hash(password + stream) }
            key[index] ^= stream[index % Self.hashBytes]
        }
        guard SHA1.hash(password + key).isSameSecret(as: sealed.suffix(Self.hashBytes)) else {
            throw hasPassword ? Self.otherKeyPassword : Self.wrongPassword
        }
        return key
    }

    private mutating func readEntries(_ reader: inout ByteReader) throws(DecodingError) {
        try reader.skip(Self.magic.count)
        guard try reader.readInt32() == 2 else { throw .invalid("version") }
        for _ in 0..<max(0, try reader.readInt32()) {
            let kind = try reader.readInt32()
            guard kind == 1 || kind == 2 else { throw .invalid("kind of entry") }
            try Self.skipText(&reader)
            try reader.skip(8)
            let key = kind == 1 ? try reader.readBuffer() : nil
            var certificates: [[UInt8]] = []
            for _ in 0..<(kind == 1 ? max(0, try reader.readInt32()) : 1) {
                try Self.skipText(&reader)
                certificates.append(try reader.readBuffer() ?? [])
            }
            if kind == 2 { trusted += certificates }
            if let key { entries.append(Entry(chain: certificates, protectedKey: key)) }
        }
        guard reader.isAtEnd else { throw .invalid("bytes after the entries") }
    }

    private static func skipText(_ reader: inout ByteReader) throws(DecodingError) {
        let (high, low) = (try reader.readByte(), try reader.readByte())
        try reader.skip(Int(high) << 8 | Int(low))
    }
}
