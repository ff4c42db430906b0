import ConclaveCore
import Recipes

/// The status that a mirror publishes for the readers of its copy, as JSON in the mirror's top node. A mirror writes
/// only below a node that contains such a status.
package struct MirrorStatus: Codable, Equatable, ConfigurationValue {
    /// The root of a mirrored subtree. Its creation time distinguishes it from the same path in another ensemble.
    package struct Root: Codable, Equatable, Sendable {
        package let path: String
        /// The root's creation time in milliseconds since 1970, or -1 while the source has no such node.
        package let created: Int64

        init(_ path: NodePath, created: Int64?) { (self.path, self.created) = (path.text, created ?? -1) }

        var isAbsent: Bool { created == -1 }
    }

    /// The version of this format.
    package var conclaveMirror = 1
    package var roots: [Root]
    /// The source's zxid, in hexadecimal, up to which the copy has every change. It is `nil` until the first copy is
    /// complete.
    package var through: String?
    /// The time up to which the copy has every change, in milliseconds since 1970 by the mirror's clock.
    package var time: Int64?
    /// Whether the copy is a state that the source had at one moment.
    package var exact = false
    package var nodes = 0
    /// The number of nodes that are skipped. A skipped node counts once, although its subtree is skipped too.
    package var leftOut = 0

    init(roots: [Root]) { self.roots = roots }

    /// Decodes a status. Returns `nil` if the bytes are not a mirror's status.
    package init?(_ bytes: [UInt8]) {
        // Discard the decoder's error: the reason does not matter, and it would quote the node's data.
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
