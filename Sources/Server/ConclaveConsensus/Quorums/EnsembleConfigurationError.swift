/// The reason why a text is not a valid ensemble configuration.
package struct EnsembleConfigurationError: Error, Equatable, Sendable {
    /// The number of the faulty line, counted from 1; 0 if no single line is at fault.
    package var line: Int
    /// A human-readable description of the error.
    package var message: String

    package init(line: Int = 0, message: String) {
        self.line = line
        self.message = message
    }

    static func malformed(_ message: String) -> EnsembleConfigurationError {
        EnsembleConfigurationError(message: message)
    }

    func at(line: Int) -> EnsembleConfigurationError {
        self.line == 0 ? EnsembleConfigurationError(line: line, message: message) : self
    }
}

extension EnsembleConfigurationError: CustomStringConvertible {
    package var description: String { line == 0 ? message : "line \(line): \(message)" }
}
