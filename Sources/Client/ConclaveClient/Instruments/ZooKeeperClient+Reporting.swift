import ConclaveCore

// `LocalizedError` needs Foundation.
#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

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
    /// error wraps it. Any other error is quoted only if its author has written a description.
    package var descriptionForEvents: String {
        if let error = self as? ZooKeeperError {
            let own = ZooKeeperError(error.code, path: error.path, message: error.message).description
            return error.underlying.map { own + ", caused by " + $0.descriptionForEvents } ?? own
        }
        if let description = CodingErrorText.description(of: self) { return description }
        guard let wrapped = CodingErrorText.description(within: self) else { return ownDescription }
        return "\(type(of: self as Any)), caused by \(wrapped)"
    }

    /// The description that the error's author has written, or else its type and case. The standard description would
    /// print all of the error's properties.
    private var ownDescription: String {
        if let text = (self as? any LocalizedError)?.errorDescription { return text }
        // The test is on the type, because on Apple's platforms every error can be cast by way of `NSError`.
        let kind = type(of: self as Any)
        if kind is any CustomStringConvertible.Type { return String(describing: self) }
        let mirror = Mirror(reflecting: self)
        guard let child = mirror.children.first else {
            return mirror.displayStyle == .enum ? "\(kind).\(self)" : String(describing: self)
        }
        guard mirror.displayStyle == .enum, let name = child.label else { return "\(kind)" }
        return "\(kind).\(name)"
    }
}
