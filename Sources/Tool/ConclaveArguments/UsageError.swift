/// The command line is not one that the program understands.
package struct UsageError: Error, Equatable, Sendable, CustomStringConvertible {
    /// One sentence without a full stop: what is wrong, and what was probably meant.
    package let message: String

    package init(_ message: String) { self.message = message }

    package var description: String { message }
}
