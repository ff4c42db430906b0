/// The names and data by which a recipe without fixed children is recognised.
package enum RecipeMarks {
    /// The persistent child that keeps a container with a recipe's state from being removed. It sorts behind all contenders in
    /// Curator's order, and ends in no number.
    package static let pinName = "_pin"

    /// The data of a node whose sequence numbers are ids. Neither 4 bytes nor 8, so that no release takes it for a counter.
    package static let sequentialIDs = Array("sequential ids".utf8)

    /// The child that opens a double barrier.
    package static let readyName = "ready"

    /// How much of a node's data ``isProgressReport(_:)`` needs.
    package static let progressBytes = 48

    /// Whether data begins as a worker's report does: JSON with sorted keys.
    package static func isProgressReport(_ data: [UInt8]) -> Bool {
        data.starts(with: #"{"done":"#.utf8) && data.drop { $0 != UInt8(ascii: ",") }.starts(with: #","state":"#.utf8)
    }

    /// Whether data is an instance of a service, in Curator's JSON.
    package static func isServiceInstance(_ data: [UInt8]) -> Bool {
        data.first == UInt8(ascii: "{") && data.firstRange(of: #""serviceType""#.utf8) != nil
    }

    /// The data of ``readyName`` after a member was lost.
    package static let broken = Array("broken".utf8)

    /// The data by which a user declares a lock's path an election, for libraries whose elections are locks.
    package static let election = Array("election".utf8)

    /// The report with the sums of a progress board's removed workers.
    package static let tallyName = ".removed-workers"

    /// How the names of the members of kazoo's `Party` end. Their identity is their data.
    package static let party = "__party__"

    package static func isPartyMember(_ name: ArraySlice<UInt8>) -> Bool {
        name.suffix(party.utf8.count).elementsEqual(party.utf8)
    }

    /// The digits in `<number>_<uuid>`.
    package static func workerID(in name: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        name.prefix { $0 != UInt8(ascii: "_") }
    }

    /// A big-endian number of 4 or 8 bytes, if its first byte is one with which no text begins.
    package static func counter(_ data: [UInt8]) -> Int64? {
        guard data.count == 8 || data.count == 4, data[0] == 0 || data[0] == 0xFF else { return nil }
        return data.reduce(data[0] == 0 ? 0 : -1) { $0 << 8 | Int64($1) }
    }

    /// How many must come to a barrier or a latch: the first line of its data.
    package static func barrierCount(_ data: [UInt8]) -> Int? {
        Int(String(decoding: data.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)).flatMap { $0 >= 1 ? $0 : nil }
    }

    /// Whether data of this length can make a node without children a recipe.
    package static func mayMarkLeaf(dataBytes: Int) -> Bool {
        dataBytes == 4 || dataBytes == 8 || dataBytes == sequentialIDs.count
    }

    /// Whether a name ends in a UUID, with or without hyphens, as those of barriers' members do.
    package static func endsInRandomID(_ name: ArraySlice<UInt8>) -> Bool {
        let isHex = { (byte: UInt8) in "0123456789abcdef".utf8.contains(byte) }
        return name.count >= 32
            && name.split(separator: UInt8(ascii: "-")).last.map {
                ($0.count == 12 || $0.count == 32) && $0.allSatisfy(isHex)
            } == true
    }
}
