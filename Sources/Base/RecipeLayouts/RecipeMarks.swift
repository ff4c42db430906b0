import ConclaveCore

/// The names and data by which a recipe without fixed children is recognised.
package enum RecipeMarks {
    /// The name of the pin, a persistent child that stops the server from deleting a container that holds a recipe's
    /// state. The name sorts after all contenders in Curator's order, and has no sequence number.
    package static let pinName = "_pin"

    /// The data that marks a node whose sequence numbers serve as ids. It is neither 4 nor 8 bytes long, so that no
    /// version of Conclave mistakes the node for a counter.
    package static let sequentialIDs = Array("sequential ids".utf8)

    private static let gate = "closed gate"

    /// Returns the data of a closed gate: `closed gate`, or `closed gate: IDENTITY`.
    package static func gate(closedBy identity: String) -> [UInt8] {
        Array((identity.isEmpty ? gate : "\(gate): \(identity)").utf8)
    }

    /// Returns whether a node is marked as a gate, as ``gate(closedBy:)`` marks it.
    package static func isGate(_ data: [UInt8], _ stat: Stat) -> Bool {
        stat.version == 0 && (data.elementsEqual(gate.utf8) || data.starts(with: "\(gate): ".utf8))
    }

    /// Returns whether a node is marked as a gate, or looks like an unmarked one, which has never been written and has
    /// never had a child. kazoo and earlier releases leave that node empty, and Curator stores its host's IP address.
    package static func mayBeGate(_ data: [UInt8], _ stat: Stat) -> Bool {
        isGate(data, stat) || stat.version == 0 && stat.cversion == 0 && (data.isEmpty || isHostAddress(data))
    }

    /// Whether data has the form of Java's `InetAddress.getHostAddress`: four decimal numbers, or eight hexadecimal
    /// numbers and an optional scope.
    private static func isHostAddress(_ data: [UInt8]) -> Bool {
        func numbers(_ text: ArraySlice<UInt8>, separator: Unicode.Scalar) -> [String] {
            text.split(separator: UInt8(ascii: separator), maxSplits: 8, omittingEmptySubsequences: false)
                .map { String(decoding: $0, as: UTF8.self) }
        }
        let four = numbers(data[...], separator: ".")
        let eight = numbers(data.prefix { $0 != UInt8(ascii: "%") }, separator: ":")
        return four.count == 4 && four.allSatisfy { UInt8($0) != nil }
            || eight.count == 8 && eight.allSatisfy { UInt16($0, radix: 16) != nil }
    }

    /// The child that opens a double barrier.
    package static let readyName = "ready"

    /// How much of a node's data ``isProgressReport(_:)`` needs.
    package static let progressBytes = 48

    /// Returns whether `data` starts like a worker's progress report, which is JSON with sorted keys.
    package static func isProgressReport(_ data: [UInt8]) -> Bool {
        data.starts(with: #"{"done":"#.utf8) && data.drop { $0 != UInt8(ascii: ",") }.starts(with: #","state":"#.utf8)
    }

    /// Whether data is an instance of a service, in Curator's JSON.
    package static func isServiceInstance(_ data: [UInt8]) -> Bool {
        data.first == UInt8(ascii: "{") && data.firstRange(of: #""serviceType""#.utf8) != nil
    }

    /// The data of a double barrier's ``readyName`` node after the barrier has lost a member.
    package static let broken = Array("broken".utf8)

    /// The data that a user can write to a lock's path to have it shown as an election. Some libraries use the same
    /// nodes for both.
    package static let election = Array("election".utf8)

    /// The name of the node in which a progress board keeps the totals of the workers that were removed from it.
    package static let tallyName = ".removed-workers"

    /// The suffix of member nodes in kazoo's `Party`. The data of such a node is the member's identity.
    package static let party = "__party__"

    package static func isPartyMember(_ name: ArraySlice<UInt8>) -> Bool {
        name.suffix(party.utf8.count).elementsEqual(party.utf8)
    }

    /// Returns the worker id from a node name of the form `<number>_<uuid>`.
    package static func workerID(in name: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        name.prefix { $0 != UInt8(ascii: "_") }
    }

    /// Decodes a counter, which is a big-endian number of 4 or 8 bytes. Returns `nil` unless the first byte is 0x00 or
    /// 0xFF, so that a short text is not mistaken for a number.
    package static func counter(_ data: [UInt8]) -> Int64? {
        guard data.count == 8 || data.count == 4, data[0] == 0 || data[0] == 0xFF else { return nil }
        return data.reduce(data[0] == 0 ? 0 : -1) { $0 << 8 | Int64($1) }
    }

    /// Returns the number of members that a barrier or latch waits for, which is the first line of its node's data.
    package static func barrierCount(_ data: [UInt8]) -> Int? {
        Int(String(decoding: data.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)).flatMap { $0 >= 1 ? $0 : nil }
    }

    /// Returns whether a childless node with this much data could be a counter or a generator of sequential ids.
    package static func mayMarkLeaf(dataBytes: Int) -> Bool {
        dataBytes == 4 || dataBytes == 8 || dataBytes == sequentialIDs.count
    }

    /// Returns whether a name ends in a UUID, with or without hyphens. The node names of barrier members do.
    package static func endsInRandomID(_ name: ArraySlice<UInt8>) -> Bool {
        let isHex = { (byte: UInt8) in "0123456789abcdef".utf8.contains(byte) }
        return name.count >= 32
            && name.split(separator: UInt8(ascii: "-")).last.map {
                ($0.count == 12 || $0.count == 32) && $0.allSatisfy(isHex)
            } == true
    }
}
