import CConclavePlatform
import ConclaveLibC

/// The arguments, environment variables and identity of this process.
package enum ProcessEnvironment {
    /// The environment variables, with invalid UTF-8 replaced. To pass them to a child process unchanged, use
    /// ``entries(of:)``.
    package static var all: [String: String] {
        var variables: [String: String] = [:]
        for entry in raw {
            guard let (name, value) = divide(entry) else { continue }
            variables[name] = value
        }
        return variables
    }

    /// Encodes variables as `NAME=value` for a new process. A variable that is unchanged from this process's
    /// environment keeps its original bytes, even if they are not valid UTF-8.
    package static func entries(of variables: [String: String]) -> [[UInt8]] {
        var left = variables
        var entries = raw.filter { entry in
            // Compare bytes, because `==` treats differently normalised Unicode strings as equal.
            guard let (name, value) = divide(entry), left[name]?.utf8.elementsEqual(value.utf8) == true else {
                return false
            }
            left[name] = nil
            return true
        }
        for (name, value) in left.sorted(by: { $0.key < $1.key }) { entries.append(Array("\(name)=\(value)".utf8)) }
        return entries
    }

    /// The command line, the program's name first; empty if it cannot be found.
    package static var arguments: [String] { rawArguments.map { String(decoding: $0, as: UTF8.self) } }

    /// Returns the original bytes of `words` if they are the last arguments of this process, and otherwise their UTF-8.
    /// This preserves arguments that are not valid UTF-8.
    package static func words(_ words: [String]) -> [[UInt8]] {
        guard arguments.dropFirst().suffix(words.count).elementsEqual(words) else {
            return words.map { Array($0.utf8) }
        }
        return rawArguments.suffix(words.count)
    }

    /// The command-line arguments as undecoded bytes.
    package static var rawArguments: [[UInt8]] {
        // On Linux, Swift's runtime finds no arguments without `/proc`.
        list(CommandLine.argc > 0 ? CommandLine.unsafeArgv : conclave_arguments())
    }

    private static var raw: [[UInt8]] { list(conclave_environment()) }

    /// Copies a null-terminated array of C strings.
    private static func list(_ first: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?) -> [[UInt8]] {
        var entries: [[UInt8]] = []
        var next = first
        while let pointer = next, let text = pointer.pointee {
            entries.append(bytes(text))
            next = pointer + 1
        }
        return entries
    }

    private static func bytes(_ text: UnsafeMutablePointer<CChar>) -> [UInt8] {
        Array(UnsafeRawBufferPointer(start: text, count: strlen(text)))
    }

    private static func divide(_ entry: [UInt8]) -> (name: String, value: String)? {
        guard let equals = entry.firstIndex(of: UInt8(ascii: "=")) else { return nil }
        return (
            String(decoding: entry[..<equals], as: UTF8.self), String(decoding: entry[(equals + 1)...], as: UTF8.self)
        )
    }

    /// The path of the running executable, or `nil` if it cannot be determined.
    package static var executable: String? {
        #if os(Linux)
        // The kernel keeps this link valid even if the file is renamed, so return it unresolved.
        if access("/proc/self/exe", F_OK) == 0 { return "/proc/self/exe" }
        #endif
        guard let path = conclave_copy_executable_path() else { return nil }
        defer { free(path) }
        return String(cString: path)
    }

    /// The host name of this machine, or `localhost` if it cannot be read.
    package static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        guard gethostname(&name, name.count - 1) == 0 else { return "localhost" }
        return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    package static var processID: Int32 { getpid() }

    /// The host name and the process id, such as `web-3:4711`, by which an operator can find this process.
    package static let identity = "\(hostName):\(processID)"
}
