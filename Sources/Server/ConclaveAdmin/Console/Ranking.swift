/// Selects one page of a sorted list from entries that arrive in any order. It keeps at most two pages in memory.
///
/// A page starts after a key instead of at an offset, so insertions and deletions elsewhere in the list do not shift
/// it.
struct Ranking<Value> {
    private let isDescending: Bool
    private let start: SortKey?
    private let limit: Int
    private var kept: [(key: SortKey, value: Value)] = []
    /// Entries that sort after this key are discarded, because a full page of entries already precedes them.
    private var cutoff: SortKey?
    private var skipped = 0
    private(set) var count = 0

    init(isDescending: Bool, after start: SortKey?, limit: Int) {
        self.isDescending = isDescending
        self.start = start
        self.limit = limit
    }

    /// Offers an entry for the page. The key's text is copied if the entry is kept, so the caller may pass a slice of
    /// the tree's storage.
    mutating func add(_ key: SortKey, _ value: Value) {
        count += 1
        if let start, !start.precedes(key, isDescending: isDescending) { return skipped += 1 }
        if let cutoff, cutoff.precedes(key, isDescending: isDescending) { return }
        var text: [UInt8] = []
        text.append(contentsOf: key.text)
        kept.append((SortKey(number: key.number, text: text[...], id: key.id), value))
        if kept.count == 2 * limit { trim() }
    }

    /// Returns the page, the number of entries before it, and the key after which the next page starts.
    mutating func finish() -> (values: [Value], skipped: Int, next: SortKey?) {
        trim()
        return (kept.map(\.value), skipped, count > skipped + kept.count ? kept.last?.key : nil)
    }

    private mutating func trim() {
        kept.sort { [isDescending] in $0.key.precedes($1.key, isDescending: isDescending) }
        guard kept.count > limit else { return }
        kept.removeLast(kept.count - limit)
        cutoff = kept.last?.key
    }
}

/// A key that sorts by a number, then by the bytes of a text, then by an id that breaks ties.
struct SortKey {
    /// The length to which the text is truncated, so that the key fits into an HTTP request line as a cursor.
    static let textBytes = 512

    let number: Int64
    let text: ArraySlice<UInt8>
    let id: Int64

    init(number: Int64, text: ArraySlice<UInt8>, id: Int64) {
        self.number = number
        self.text = text.count > Self.textBytes ? text.prefix(Self.textBytes) : text
        self.id = id
    }

    init?(cursor: String) {
        let parts = cursor.split(separator: ".")
        let bytes = parts.dropFirst(2).compactMap { UInt8($0, radix: 16) }
        guard parts.count == bytes.count + 2, let number = Int64(parts[0]), let id = Int64(parts[1]) else { return nil }
        self.init(number: number, text: bytes[...], id: id)
    }

    /// The key encoded as a page cursor, which the browser sends back to get the next page.
    var cursor: String { "\(number).\(id)" + text.map { "." + String($0, radix: 16) }.joined() }

    func precedes(_ other: SortKey, isDescending: Bool) -> Bool {
        if number != other.number { return (number < other.number) != isDescending }
        let own = text.span
        let others = other.text.span
        let common = min(own.count, others.count)
        var index = 0
        while index < common, own[index] == others[index] { index += 1 }
        if index < common { return (own[index] < others[index]) != isDescending }
        if own.count != others.count { return (own.count < others.count) != isDescending }
        return id != other.id && (id < other.id) != isDescending
    }
}
