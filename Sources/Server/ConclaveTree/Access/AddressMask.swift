/// An id of the `ip` scheme: an address, with `/` and the number of leading bits that count.
///
/// IPv4 in its usual form, IPv6 since 3.9.4: groups of up to four hexadecimal digits and one `::`. An address of one family is
/// never among those of the other.
struct AddressMask: Equatable, Sendable {
    private let address: UInt128
    private let mask: UInt128
    private let isIPv6: Bool

    /// `nil` for text that is no such id.
    init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let first = parts.first, let (address, width) = Self.parse(first) else { return nil }
        var bits = width
        if parts.count == 2 {
            guard let number = Int(parts[1]), (0...width).contains(number) else { return nil }
            bits = number
        }
        isIPv6 = width == 128
        // All ones but for the last bits; a shift by the whole width leaves none.
        mask = UInt128.max << UInt128(width - bits)
        self.address = address & mask
    }

    /// Whether the address of a client is among those meant.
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
            // Nothing in front of `::` or behind it are no groups; elsewhere there must be some.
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
