import ConclaveCore

/// Passes a value to a command in environment variables. The command also receives the complete value on its standard
/// input, whatever its size or content.
enum ItemVariables {
    /// Linux limits an environment variable to 128 KiB, including its name and the terminating zero byte.
    private static let sizeLimitBytes = 128 << 10

    /// Sets `NAME` to the value if it is text, and `NAME_BASE64` to its Base64 encoding. A variable that would be too
    /// large is left unset.
    static func set(_ name: String, to value: [UInt8], in environment: inout [String: String]) {
        // An environment variable cannot contain a zero byte.
        let text = value.contains(0) ? nil : String(validating: value, as: UTF8.self)
        environment[name] = text.flatMap { fits(name, $0.utf8.count) ? $0 : nil }
        let encoded = name + "_BASE64"
        environment[encoded] = fits(encoded, (value.count + 2) / 3 * 4) ? Base64.encode(value) : nil
    }

    private static func fits(_ name: String, _ count: Int) -> Bool { name.utf8.count + 1 + count < sizeLimitBytes }
}
