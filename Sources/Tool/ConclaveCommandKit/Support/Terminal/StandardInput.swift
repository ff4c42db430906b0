import ConclaveArguments
import ConclaveCore
import ConclaveSystem

/// Reads standard input as `cat` does. A read error is not mistaken for the end of the input, and reads wait for data
/// even on a non-blocking pipe.
///
/// Every call throws a ``ToolFailure`` if the input cannot be read, and ends when its task is cancelled.
enum StandardInput {
    private static let pieceBytes = 65_536

    /// The next bytes; `nil` at the end.
    static func next() async throws -> [UInt8]? {
        let result = OneShot<Result<[UInt8], SystemError>>()
        do throws(SystemError) {
            // A blocking read cannot be cancelled, so it gets its own thread, which may stay blocked until the process
            // exits.
            _ = try ThreadHandle(name: "input") {
                result.fire(
                    Result { () throws(SystemError) in try FileDescriptor.standardInput.readSome(upTo: pieceBytes) })
            }
        } catch {
            throw failure("\(error)")
        }
        switch try await result.wait() {
        case .success(let piece): return piece.isEmpty ? nil : piece
        case .failure(let error): throw failure("\(error.errno)")
        }
    }

    /// Reads the whole input.
    static func whole() async throws -> [UInt8] {
        var bytes: [UInt8] = []
        while let piece = try await next() {
            bytes += piece
            guard bytes.count <= ToolLimits.input.value else { throw tooLong("it") }
        }
        return bytes
    }

    /// Reads the whole input and splits it with ``LineSplitter``.
    static func allLines() async throws -> [String] {
        var splitter = LineSplitter()
        return try lines(of: try await whole(), &splitter) + lines(of: nil, &splitter)
    }

    /// Calls `body` for each line, reading at most one chunk ahead.
    ///
    /// - Parameter body: Returns whether to continue.
    static func forEachLine(_ body: (String) async throws -> Bool) async throws {
        var splitter = LineSplitter()
        while true {
            let piece = try await next()
            for line in try lines(of: piece, &splitter) {
                try Task.checkCancellation()
                guard try await body(line) else { return }
            }
            if piece == nil { return }
        }
    }

    private static func lines(of piece: [UInt8]?, _ splitter: inout LineSplitter) throws(ToolFailure) -> [String] {
        let lines = splitter.take(piece)
        guard !splitter.isUTF16 else { throw failure("it is UTF-16; save it as UTF-8") }
        guard splitter.pendingCount <= ToolLimits.input.value else { throw tooLong("a line") }
        return lines
    }

    private static func tooLong(_ what: String) -> ToolFailure {
        failure("\(what) has more than \(ToolLimits.input.value.grouped) bytes")
    }

    private static func failure(_ reason: String) -> ToolFailure {
        ToolFailure("cannot read the standard input: \(reason)")
    }
}

extension Arguments {
    /// Returns the bytes of a positional argument, or the whole standard input if the argument is `-` or missing.
    func value(at index: Int) async throws -> [UInt8] {
        index < positional.count && positional[index] != "-" ? bytes(at: index) : try await StandardInput.whole()
    }
}
