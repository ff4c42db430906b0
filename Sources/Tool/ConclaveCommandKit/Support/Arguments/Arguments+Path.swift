import ConclaveArguments
import ConclaveCore

extension Arguments {
    /// Validates a positional argument as a recipe's path. Checking here lets errors quote the path that the user
    /// typed, instead of the path of a node that the recipe creates.
    ///
    /// - Parameter allowsRoot: Whether `/` is accepted. That requires a recipe that creates no siblings of its path.
    func path(at index: Int, allowsRoot: Bool = false) throws(UsageError) -> String {
        let typed = positional[index]
        // Remove trailing slashes, which Tab completion leaves behind.
        var bytes = Array(typed.utf8)
        while bytes.count > 1, bytes.last == UInt8(ascii: "/") { bytes.removeLast() }
        let path = NodePath(utf8: bytes)
        guard bytes.first == UInt8(ascii: "/"), allowsRoot || path != .root else {
            throw UsageError("PATH must begin with / and name a node below the root, not \"\(typed)\"")
        }
        if let violation = path.violation { throw UsageError("\"\(typed)\" cannot be a PATH: \(violation)") }
        return path.text
    }
}
