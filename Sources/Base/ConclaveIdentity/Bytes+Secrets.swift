extension Collection<UInt8> {
    /// The bytes as lowercase hexadecimal text, with two digits per byte.
    package var hexDigits: String { map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

    /// Compares two secrets in constant time, so that timing does not reveal where they differ.
    func isSameSecret(as other: some Collection<UInt8>) -> Bool {
        count == other.count && zip(self, other).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
