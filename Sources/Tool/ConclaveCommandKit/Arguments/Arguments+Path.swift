import ConclaveArguments
import ConclaveCore

extension Arguments {
    /// A positional argument as the path of a recipe. What is wrong with it is said of the path as it was typed, not of
    /// the nodes that a recipe would make there.
    /// - Parameter allowsRoot: whether the recipe has its nodes below the path only, not beside it.
    func path(at index: Int, allowsRoot: Bool = false) throws(UsageError) -> String {
        let typed = positional[index]
        // Completion by Tab leaves a slash.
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
