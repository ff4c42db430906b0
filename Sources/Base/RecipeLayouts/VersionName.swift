import ConclaveCore

/// The node name for a configuration version. It is padded to ten digits, so that names sort in version order.
package struct VersionName: Hashable, Sendable {
    /// The maximum number of versions that a configuration's history keeps.
    package static let historyLimit = 10_000

    package let version: Int32

    package init(_ version: Int32) { self.version = version }

    /// Parses a node name. Returns `nil` if it is not a ten-digit version number.
    package init?(_ text: String) {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        guard text.utf8.count == 10, text.utf8.allSatisfy(digits.contains), let number = UInt32(text) else {
            return nil
        }
        version = Int32(bitPattern: number)
    }

    package var text: String {
        let digits = String(UInt32(bitPattern: version))
        return String(repeating: "0", count: 10 - digits.utf8.count) + digits
    }

    /// Returns whether the node whose newest child has this name is the history of a value, so that the tool and the
    /// console add their revisions to it.
    ///
    /// The children could also be an application's sequential nodes. A revision could then take the next sequence
    /// number and block all further sequential creates. A real history is numbered like sequential nodes only if it was
    /// created together with its value, or is a copy of such a history.
    ///
    /// - Parameter holdsValue: whether the newest child has the same data as the value, and that data is not empty.
    package func isNewest(ofHistory history: Stat, of value: Stat, holdsValue: Bool) -> Bool {
        guard version <= value.version else { return false }
        return version >= SequentialName.nextNumber(below: history) || history.czxid == value.czxid || holdsValue
    }
}
