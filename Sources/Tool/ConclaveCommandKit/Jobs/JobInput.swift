import ConclaveSystem

/// Feeds bytes to a command's standard input through a pipe. The command is free to ignore them.
struct JobInput {
    /// The read end of the pipe, which is passed to the command.
    let end: FileDescriptor

    init(_ bytes: [UInt8]) throws(SystemError) {
        // Ignore SIGPIPE, which would kill this process when a command exits without reading its input.
        Signals.ignoreBrokenPipe()
        let pipe = try FileDescriptor.pipe()
        end = pipe.read
        do throws(SystemError) {
            try pipe.read.setNonBlocking(false)
            try pipe.write.setNonBlocking(false)
            // Write on a separate thread. The input can exceed the pipe's buffer, so the write may block until the
            // command reads it or the job ends.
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

    /// Closes this process's copy of the read end. Call this after the command has inherited it.
    func leave() { end.close() }
}
