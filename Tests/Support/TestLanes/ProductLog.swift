import ConclaveLibC
import ConclaveSystem
import Synchronization

/// The file `test-warnings.log` beside the tests' binary. It gets the warnings that real tests provoke, and the output
/// of the programs that they start, so that a passing run prints neither.
package enum ProductLog {
    static let path = BuiltProgram(named: "test-warnings.log").path

    /// The open file, or `nil` if the build folder is not writable. The output then goes to the terminal.
    package static let file: FileDescriptor? = {
        // The file is not truncated, so that a second run keeps the evidence of the first.
        let descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        return descriptor < 0 ? nil : FileDescriptor(rawValue: descriptor)
    }()

    static func takeWarnings() { StandardError.replacement.withLock { $0 = file } }
}
