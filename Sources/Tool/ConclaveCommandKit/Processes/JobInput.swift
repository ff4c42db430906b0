import ConclaveSystem

/// Bytes that a command reads as its standard input, through a pipe. A command that does not read them does not mind.
struct JobInput {
    /// What the command reads from.
    let end: FileDescriptor

    init(_ bytes: [UInt8]) throws(SystemError) {
        // Else the first command that does not read would end this process.
        Signals.ignoreBrokenPipe()
        let pipe = try FileDescriptor.pipe()
        end = pipe.read
        do throws(SystemError) {
            try pipe.read.setNonBlocking(false)
            try pipe.write.setNonBlocking(false)
            // A pipe holds less than the largest item, so this waits for the command, at most until the job is over.
            _ = try ThreadHandle(name: "job input") {
                try? pipe.write.writeAll(bytes)
                pipe.write.close()
            }
        } catch {
            pipe.read.close()
            pipe.write.close()
            throw error
        }
    }

    /// Closes the own copy of the end, once the command has its own.
    func leave() { end.close() }
}
