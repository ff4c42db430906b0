import CConclavePlatform
import ConclaveLibC

/// What this process was given when it was started.
package enum ProcessEnvironment {
    /// The variables of the environment. Bytes that are no UTF-8 are replaced; what is handed on should be
    /// ``entries(of:)``.
    package static var all: [String: String] {
        var variables: [String: String] = [:]
        for entry in raw {
            guard let (name, value) = divide(entry) else { continue }
            variables[name] = value
        }
        return variables
    }

    /// Variables as a new process gets them, `NAME=value`: those that have this process's own value byte by byte.
    package static func entries(of variables: [String: String]) -> [[UInt8]] {
        var left = variables
        var entries = raw.filter { entry in
            // Swift calls texts equal that differ in their bytes.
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

    /// The end of this process's command line byte by byte, if it reads like these words; else the words.
    package static func words(_ words: [String]) -> [[UInt8]] {
        guard arguments.dropFirst().suffix(words.count).elementsEqual(words) else {
            return words.map { Array($0.utf8) }
        }
        return rawArguments.suffix(words.count)
    }

    /// The command line byte by byte.
    package static var rawArguments: [[UInt8]] {
        // On Linux, Swift's runtime finds no arguments without `/proc`.
        list(CommandLine.argc > 0 ? CommandLine.unsafeArgv : conclave_arguments())
    }

    private static var raw: [[UInt8]] { list(conclave_environment()) }

    /// Texts of C, up to a null pointer.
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

    /// The path of this program; `nil` where the system does not tell.
    package static var executable: String? {
        #if os(Linux)
        // The kernel keeps this link right even when the file is renamed; it is resolved when it is used.
        if access("/proc/self/exe", F_OK) == 0 { return "/proc/self/exe" }
        #endif
        guard let path = conclave_copy_executable_path() else { return nil }
        defer { free(path) }
        return String(cString: path)
    }

    /// The name of this machine, for identities.
    package static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        guard gethostname(&name, name.count - 1) == 0 else { return "localhost" }
        return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    package static var processID: Int32 { getpid() }
}
