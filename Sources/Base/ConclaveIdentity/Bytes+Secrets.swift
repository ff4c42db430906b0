extension Collection<UInt8> {
    /// Two small hexadecimal digits for each byte.
    package var hexDigits: String { map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

    /// Compares without leaving early, so that the time does not tell where two secrets differ.
    func isSameSecret(as other: some Collection<UInt8>) -> Bool {
        count == other.count && zip(self, other).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
