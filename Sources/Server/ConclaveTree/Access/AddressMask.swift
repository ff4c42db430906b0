/// An id of the `ip` scheme: an address with an optional CIDR prefix length.
///
/// IPv4 uses dotted decimal. IPv6, which Apache ZooKeeper supports since 3.9.4, uses groups of up to four hexadecimal
/// digits and at most one `::`. An address never matches a mask of the other family.
struct AddressMask: Equatable, Sendable {
    private let address: UInt128
    private let mask: UInt128
    private let isIPv6: Bool

    /// Parses an id, or returns `nil` if it is malformed.
    init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let first = parts.first, let (address, width) = Self.parse(first) else { return nil }
        var bits = width
        if parts.count == 2 {
            guard let number = Int(parts[1]), (0...width).contains(number) else { return nil }
            bits = number
        }
        isIPv6 = width == 128
        // Clear the host bits. For a prefix length of 0 the shift clears all address bits, so every address matches.
        mask = UInt128.max << UInt128(width - bits)
        self.address = address & mask
    }

    /// Returns whether a client's address is in this range.
    func matches(_ client: String) -> Bool {
        guard let (other, width) = Self.parse(client[...]), (width == 128) == isIPv6 else { return false }
        return other & mask == address
    }

    private static func parse(_ text: Substring) -> (address: UInt128, width: Int)? {
        if text.utf8.contains(UInt8(ascii: ":")) { return groups(text).map { ($0, 128) } }
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 4 else { return nil }
        var address: UInt128 = 0
        for part in parts {
            guard let number = Int(part), (0...255).contains(number) else { return nil }
            address = address << 8 | UInt128(number)
        }
        return (address, 32)
    }

    private static func groups(_ text: Substring) -> UInt128? {
        let halves = text.split(separator: "::", omittingEmptySubsequences: false)
        guard halves.count <= 2 else { return nil }
        var (address, count): (UInt128, Int) = (0, 0)
        for (index, half) in halves.enumerated() {
            // Either side of `::` may be empty. An empty group anywhere else is rejected below.
            let groups =
                half.isEmpty && halves.count == 2 ? [] : half.split(separator: ":", omittingEmptySubsequences: false)
            if index == 1 {
                guard count + groups.count < 8 else { return nil }
                address <<= UInt128(16 * (8 - count))
            }
            var part: UInt128 = 0
            for group in groups {
                guard (1...4).contains(group.utf8.count), group.first?.isHexDigit == true,
                    let number = UInt16(group, radix: 16)
                else { return nil }
                part = part << 16 | UInt128(number)
            }
            count += groups.count
            guard count <= 8 else { return nil }
            address = index == 0 ? part : address | part
        }
        return halves.count == 2 || count == 8 ? address : nil
    }
}
