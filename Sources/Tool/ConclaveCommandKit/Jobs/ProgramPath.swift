import ConclaveLibC
import ConclaveSystem

/// Locates the executable file of a command.
enum ProgramPath {
    private static let usualPath = "/usr/local/bin:/usr/bin:/bin"

    /// Finds a program as shells do: a name with a slash is a path, any other is looked for along `PATH`.
    /// - Throws: with the statuses of shells: 127 if there is none, 126 if it cannot be executed.
    static func find(_ name: [UInt8], along path: String?) throws(ToolFailure) -> [UInt8] {
        let text = String(decoding: name, as: UTF8.self)
        if name.contains(UInt8(ascii: "/")) {
            guard isAccessible(name, F_OK) else {
                throw ToolFailure("cannot run \(text): \(Errno.current)", status: ExitCode.commandNotFound)
            }
            return name
        }
        var found: [UInt8]?
        for folder in (path ?? usualPath).utf8.split(separator: UInt8(ascii: ":")) {
            let candidate = Array(folder) + [UInt8(ascii: "/")] + name
            guard isFile(candidate) else { continue }
            if isAccessible(candidate, X_OK) { return candidate }
            found = found ?? candidate
        }
        guard let found else {
            throw ToolFailure("cannot run \(text): not found in PATH", status: ExitCode.commandNotFound)
        }
        throw ToolFailure(
            "cannot run \(String(decoding: found, as: UTF8.self)): it is not executable", status: ExitCode.notExecutable
        )
    }

    /// Checks in advance that a command can be started, so that a command that runs much later fails early.
    static func check(_ words: [String], along path: String?) throws(ToolFailure) {
        let program = try find(ProcessEnvironment.words(words)[0], along: path)
        guard isFile(program), isAccessible(program, X_OK) else {
            throw ToolFailure("cannot run \(words[0]): it is not executable", status: ExitCode.notExecutable)
        }
    }

    private static func isAccessible(_ path: [UInt8], _ mode: Int32) -> Bool {
        withText(path) { access($0, mode) == 0 }
    }

    private static func isFile(_ path: [UInt8]) -> Bool {
        var information = stat()
        return withText(path) { stat($0, &information) } == 0 && information.st_mode & S_IFMT == S_IFREG
    }

    private static func withText<R>(_ path: [UInt8], _ body: (UnsafePointer<CChar>) -> R) -> R {
        // The array holds at least the terminating zero, so `baseAddress` is not null.
        (path.map { CChar(bitPattern: $0) } + [0]).withUnsafeBufferPointer { body($0.baseAddress!) }
    }
}
