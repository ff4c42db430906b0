import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// What a server of an embedded ensemble says about its members, in the question and in the answer of a ``MemberPoll``.
///
/// Other servers read the message as a vote with an unknown state, and ignore it.
///
/// ```
/// int length | int 104 | 36 zeros | long id | string entry | string desired entries, separated by commas
/// | string list | long cluster id, 0 for none | boolean isAssumed | boolean isSettled | boolean hasData
/// | int count, long ancestor …, if there are any | what later releases add
/// ```
package struct MemberReport: Equatable, Sendable {
    /// The limit on a message's size. Two lists of the longest host names need half of it.
    package static let maximumBytes = 16_384
    private static let (kind, paddingBytes) = (Int32(104), 36)

    /// The sender's id, and the entry at which it listens.
    package var server: EnsembleMember
    /// The entries of the sender's ``DesiredMembers``.
    package var desired: [PeerAddress]
    /// The newest list that the sender knows to be in force.
    package var list: EnsembleConfiguration
    package var clusterID: ClusterID?
    /// See ``HistorySummary/ancestors``.
    package var ancestors: [ClusterID] = []
    /// See ``MemberRoster/isAssumed``.
    package var isAssumed = false
    /// Whether the sender leads or follows, and knows of no proposed list.
    package var isSettled = false
    /// Whether the sender has a history. Without one, its list may be left over from before a restore.
    package var hasData = true

    package init(server: EnsembleMember, desired: [PeerAddress], list: EnsembleConfiguration) {
        self.server = server
        self.desired = desired
        self.list = list
    }

    package var frame: [UInt8] {
        var writer = ByteWriter(capacity: 512)
        let start = writer.openLength()
        writer.writeInt32(Self.kind)
        writer.writeRaw([UInt8](repeating: 0, count: Self.paddingBytes))
        writer.writeInt64(server.id.rawValue)
        writer.writeString(server.entry.description)
        writer.writeString(desired.map(\.description).joined(separator: ","))
        writer.writeString(list.text)
        writer.writeInt64(clusterID?.rawValue ?? 0)
        writer.writeBool(isAssumed)
        writer.writeBool(isSettled)
        writer.writeBool(hasData)
        if !ancestors.isEmpty { HistorySummary.write(ancestors: ancestors, into: &writer) }
        writer.closeLength(at: start)
        return writer.bytes
    }

    /// Decodes a message whose length prefix has been removed.
    package init(_ bytes: [UInt8], in range: Range<Int>) throws(DecodingError) {
        var reader = ByteReader(bytes, in: range)
        let kind = try reader.readInt32()
        guard kind == Self.kind, range.count <= Self.maximumBytes else { throw .invalid("a message of kind \(kind)") }
        try reader.skip(Self.paddingBytes)
        let id = try reader.readInt64()
        let (entry, entries) = (try reader.readText("entry"), try reader.readText("desired entries"))
        let parts = entries.split(separator: ",")
        desired = parts.compactMap { PeerAddress(entry: $0) }
        guard id > 0, let entry = PeerAddress(entry: entry[...]), desired.count == parts.count,
            parts.count <= DesiredMembers.limit
        else { throw .invalid("the entries in a report of server \(id)") }
        server = EnsembleMember(id: ServerID(rawValue: id), entry: entry)
        let text = try reader.readText("list")
        do { list = try EnsembleConfiguration(embedded: text) } catch { throw .invalid("a list of members: \(error)") }
        clusterID = ClusterID(rawValue: try reader.readInt64())
        (isAssumed, isSettled, hasData) = (try reader.readBool(), try reader.readBool(), try reader.readBool())
        // The field is optional, so a report is valid without it.
        ancestors = (try? HistorySummary.readAncestors(&reader)) ?? []
    }
}
