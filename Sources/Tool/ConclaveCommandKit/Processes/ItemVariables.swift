import ConclaveCore

/// The variables in which a command finds a value, beside its standard input, where it is whole whatever it is.
enum ItemVariables {
    /// Linux takes no variable of more than 128 KiB, its name and the zero byte at its end included.
    private static let sizeLimitBytes = 128 << 10

    /// `NAME` has the value if it is text, `NAME_BASE64` whatever it is; each only if it fits.
    static func set(_ name: String, to value: [UInt8], in environment: inout [String: String]) {
        // A variable's text ends at a zero byte.
        let text = value.contains(0) ? nil : String(validating: value, as: UTF8.self)
        environment[name] = text.flatMap { fits(name, $0.utf8.count) ? $0 : nil }
        let encoded = name + "_BASE64"
        environment[encoded] = fits(encoded, (value.count + 2) / 3 * 4) ? Base64.encode(value) : nil
    }

    private static func fits(_ name: String, _ count: Int) -> Bool { name.utf8.count + 1 + count < sizeLimitBytes }
}
