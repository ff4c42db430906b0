import ConclaveCore

extension ZooKeeperClient {
    /// Reports an error that a recipe does not throw, as a `failed` event.
    ///
    /// - Parameter consequence: what the recipe does about the error, such as "revision 7 is skipped".
    package func report(
        _ error: any Error, of recipe: RecipeLabel, at path: String, _ consequence: @autoclosure () -> String
    ) {
        tell(RecipeEvent(.failed, of: recipe, at: path, reason: "\(consequence()): \(error.descriptionForEvents)"))
    }
}
