public import ConclaveCore

#if canImport(FoundationEssentials)
public import FoundationEssentials
#else
public import Foundation
#endif

// Foundation finds this conformance only at run time. It shares a file with code that the client calls, because a
// linker leaves out those files of a static library that nothing refers to.
extension ZooKeeperError: LocalizedError {
    /// The same text as `description`, which Foundation then uses for `localizedDescription`. It is not translated.
    public var errorDescription: String? { description }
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
