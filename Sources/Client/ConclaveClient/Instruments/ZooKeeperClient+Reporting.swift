import ConclaveCore

extension ZooKeeperClient {
    /// Reports an error that a recipe does not throw, as a `failed` event.
    ///
    /// - Parameter consequence: what the recipe does about the error, such as "revision 7 is skipped".
    package func report(
        _ error: any Error, of recipe: String, at path: String, _ consequence: @autoclosure () -> String
    ) {
        tell(RecipeEvent(.failed, of: recipe, at: path, reason: "\(consequence()): \(error.descriptionForEvents)"))
    }
}

extension Error {
    /// A description that quotes none of the data that was being encoded or decoded.
    ///
    /// An error of `Codable` is reduced to its coding path, the missing key and the expected type, also if another
    /// error wraps it. Any other error describes itself.
    package var descriptionForEvents: String {
        if let error = self as? ZooKeeperError {
            let own = ZooKeeperError(error.code, path: error.path, message: error.message).description
            return error.underlying.map { own + ", caused by " + $0.descriptionForEvents } ?? own
        }
        if let description = CodingErrorText.description(of: self) { return description }
        guard let wrapped = CodingErrorText.description(within: self) else { return String(describing: self) }
        return "\(type(of: self as Any)), caused by \(wrapped)"
    }
}
