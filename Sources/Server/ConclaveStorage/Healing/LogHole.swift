import ConclaveCore

/// A corrupt byte range of a log, with the zxids of the transactions that it held.
package struct LogHole: Equatable, Sendable {
    typealias Patch = (offset: Int64, bytes: [UInt8])

    let file: Zxid
    let bytes: Range<Int64>
    package let zxids: [Zxid]

    package var byteCount: Int { Int(bytes.upperBound - bytes.lowerBound) }

    /// Returns the bytes that repair the hole, or `nil` if the entries do not fill it exactly.
    func patch(of entries: [Zxid: [UInt8]]) -> Patch? {
        let filling = (bytes.lowerBound == 0 ? LogFormat.header : []) + zxids.flatMap { entries[$0] ?? [] }
        return filling.count == byteCount ? (bytes.lowerBound, filling) : nil
    }
}
