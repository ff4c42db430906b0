import ConclaveSystem

/// Writes to a file descriptor without buffering, so that each line is visible to its reader immediately.
package struct DescriptorSink: Console.Sink {
    private let descriptor: FileDescriptor

    package init(_ descriptor: FileDescriptor) { self.descriptor = descriptor }

    package func write(_ text: String) throws(SystemError) { try descriptor.writeAll(text.utf8) }

    package func write(_ bytes: [UInt8]) throws(SystemError) { try descriptor.writeAll(bytes) }

    package func check() throws(SystemError) { try descriptor.checkWrites() }
}

extension Console {
    /// The outputs of this process.
    ///
    /// Colours need a terminal and neither `NO_COLOR` (set to anything, see no-color.org) nor `TERM=dumb`.
    package static func standard(environment: [String: String]) -> Console {
        let wantsColours = (environment["NO_COLOR"] ?? "").isEmpty && environment["TERM"] != "dumb"
        let output = FileDescriptor.standardOutput
        let errors = FileDescriptor.standardError
        let width = TerminalMode.windowSize(of: output)?.columns ?? TerminalMode.windowSize(of: errors)?.columns
        return Console(
            output: DescriptorSink(output), errors: DescriptorSink(errors), isTerminal: output.isTerminal,
            errorsAreTerminal: errors.isTerminal, colours: wantsColours, width: width ?? 100,
            mayStall: PrivateFile.fileSize("/dev/fd/\(output.rawValue)") == nil,
            readerLeft: { Signals.end(by: .brokenPipe) })
    }
}
