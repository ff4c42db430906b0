import ConclaveCore

extension NodeName {
    /// Throws `badArguments` unless this is a valid name for a node.
    ///
    /// - Parameters:
    ///   - bearer: what is being named, for the error message, such as "a member".
    ///   - path: the recipe's path, which the error names.
    func check(as bearer: String, at path: String) throws(ZooKeeperError) {
        if isPossible, NodePath("/" + text).violation == nil { return }
        throw ZooKeeperError(
            .badArguments, path: path,
            message:
                "the name of \(bearer) must be a valid node name: not empty, not . or .., without / and control characters"
        )
    }
}
