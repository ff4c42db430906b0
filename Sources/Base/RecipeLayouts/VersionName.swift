/// The node name for a configuration version. It is padded to ten digits, so that names sort in version order.
package struct VersionName: Hashable, Sendable {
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
}
