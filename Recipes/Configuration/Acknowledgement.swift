public import ConclaveCore
import RecipeLayouts

/// A subscriber's report that it has applied or refused a revision.
///
/// It is stored as one line in the subscriber's node: `<version> <zxid in hexadecimal> applied`, or `… refused
/// <reason>`.
public struct ConfigurationAcknowledgement: Hashable, Sendable {
    /// The subscriber's name.
    public let subscriber: String
    /// The version of the acknowledged revision.
    public let version: Int32
    /// The transaction that wrote the revision.
    public let zxid: Zxid
    /// Why the subscriber refused the revision; `nil` if it applied the revision.
    public let refusal: String?

    init(subscriber: String, version: Int32, zxid: Zxid, refusal: String?) {
        self.subscriber = subscriber
        self.version = version
        self.zxid = zxid
        self.refusal = refusal
    }

    /// Parses the data of a subscriber's node; returns `nil` if it is not an acknowledgement.
    init?(subscriber: String, bytes: [UInt8]) {
        guard let record = RecipeRecords.Acknowledgement(bytes) else { return nil }
        self.init(subscriber: subscriber, version: record.version, zxid: record.zxid, refusal: record.refusal)
    }

    var bytes: [UInt8] {
        let place = "\(version) \(String(UInt64(bitPattern: zxid.rawValue), radix: 16))"
        guard let refusal else { return Array("\(place) applied".utf8) }
        let line = refusal.map { $0.isNewline ? " " : $0 }
        return Array("\(place) refused \(String(line).prefix(bytes: RecipeLimits.refusalReason.value))".utf8)
    }
}
