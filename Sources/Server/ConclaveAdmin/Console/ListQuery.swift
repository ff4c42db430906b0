/// The filter, sort order and page cursor of a list, from the arguments `find`, `sort` and `after`. A leading minus in
/// `sort` reverses the order.
struct ListQuery<Order: RawRepresentable<String> & CaseIterable> {
    var pattern = TextPattern([])
    var order: Order
    var isDescending = false
    var after: SortKey?

    func ranking<Value>() -> Ranking<Value> {
        Ranking(isDescending: isDescending, after: after, limit: AuthorizedTreeView.rowLimit)
    }
}

extension ListQuery {
    init(_ request: HTTPRequest) throws(HTTPError) {
        let (sort, cursor) = (request.text(of: "sort") ?? "", request.text(of: "after"))
        guard let order = Order(rawValue: String(sort.trimmingPrefix("-"))) else {
            throw HTTPError(400, "sort must be one of " + Order.allCases.map { $0.rawValue }.joined(separator: ", "))
        }
        let after = cursor.flatMap { SortKey(cursor: $0) }
        guard after != nil || cursor == nil else { throw HTTPError(400, "after must come from an earlier answer") }
        self.init(
            pattern: TextPattern(request.bytes(of: "find") ?? []), order: order, isDescending: sort.hasPrefix("-"),
            after: after)
    }
}

/// A substring search that ignores the case of ASCII letters and runs in linear time. Source: Knuth, Morris and Pratt
/// (1977).
struct TextPattern {
    private let bytes: [UInt8]
    /// For each prefix: the length of its longest proper prefix that is also its suffix.
    private var borders: [Int] = [0]

    init(_ text: some Sequence<UInt8>) {
        bytes = text.map(Self.folded)
        for byte in bytes.dropFirst() { borders.append(extend(borders[borders.count - 1], by: byte)) }
    }

    func occurs(in text: ArraySlice<UInt8>) -> Bool {
        let span = text.span
        let wanted = bytes.count
        var (matched, index) = (0, 0)
        while matched < wanted, index < span.count {
            matched = extend(matched, by: Self.folded(span[index]))
            index += 1
        }
        return matched == wanted
    }

    private func extend(_ length: Int, by byte: UInt8) -> Int {
        var matched = length
        while matched > 0, bytes[matched] != byte { matched = borders[matched - 1] }
        return bytes[matched] == byte ? matched + 1 : 0
    }

    private static func folded(_ byte: UInt8) -> UInt8 { byte &- 0x41 < 26 ? byte | 0x20 : byte }
}
