import ConclaveCore

extension NodeName {
    /// Throws `badArguments` unless a child can have this name.
    ///
    /// - Parameters:
    ///   - bearer: whose name it is, for the message: "a member".
    ///   - path: of the recipe.
    func check(as bearer: String, at path: String) throws(ZooKeeperError) {
        if isPossible, NodePath("/" + text).violation == nil { return }
        throw ZooKeeperError(
            .badArguments, path: path,
            message:
                "the name of \(bearer) must be a valid node name: not empty, not . or .., without / and control characters"
        )
    }
}
