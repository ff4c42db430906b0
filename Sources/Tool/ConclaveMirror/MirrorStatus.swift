import ConclaveCore
import Recipes

/// What a mirror tells the readers of its copy: JSON in the mirror's own node. Only a node with it is ever written below.
package struct MirrorStatus: Codable, Equatable, ConfigurationValue {
    /// A subtree of the source. The time of its creation tells it from one of another ensemble.
    package struct Root: Codable, Equatable, Sendable {
        package let path: String
        /// Milliseconds since 1970; -1 while the source has no such node.
        package let created: Int64

        init(_ path: NodePath, created: Int64?) { (self.path, self.created) = (path.text, created ?? -1) }

        var isAbsent: Bool { created == -1 }
    }

    /// The version of this format.
    package var conclaveMirror = 1
    package var roots: [Root]
    /// The copy has every change up to this zxid of the source, in hexadecimal; `nil` until it is complete for the first time.
    package var through: String?
    /// The same as a time by the mirror's clock, in milliseconds since 1970.
    package var time: Int64?
    /// Whether the copy is a state that the source had at one moment.
    package var exact = false
    package var nodes = 0
    /// Nodes that are not copied, each with all below it.
    package var leftOut = 0

    init(roots: [Root]) { self.roots = roots }

    /// `nil` for any other data.
    package init?(_ bytes: [UInt8]) {
        // Why it is none does not matter, and the reason would quote the data.
        guard bytes.starts(with: #"{"conclaveMirror":1,"#.utf8), let status = try? Self(configurationBytes: bytes),
            status.time ?? 0 >= 0
        else { return nil }
        self = status
    }

    /// ``through`` as a zxid.
    package var throughZxid: Zxid? {
        through.flatMap { Int64($0.dropFirst("0x".count), radix: 16) }.map { Zxid(rawValue: $0) }
    }
}
