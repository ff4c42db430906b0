import ConclaveIdentity
import ConclaveWire

/// A Java (JAAS) login file, in which Apache ZooKeeper deployments keep user names and passwords.
///
/// ```
/// file  = { name "{" { entry } "}" ";" }
/// entry = class flag { key "=" value } ";"
/// ```
///
/// Error messages give the line number but never an option's value, which could be a password.
package struct LoginFile: Sendable {
    /// Maps each section's name to the merged options of all its entries.
    private var sections: [String: [String: String]] = [:]

    private var kerberosSections: Set<String> = []

    /// Parses a login file.
    ///
    /// - Parameters:
    ///   - environment: the variables that are substituted for `${NAME}` in values.
    ///   - used: the sections that the caller needs, or `nil` for all. Other sections may refer to undefined variables.
    package init(_ text: String, environment: [String: String] = [:], using used: [String]? = nil) throws(SecurityError)
    {
        var scanner = LoginScanner(text)
        while let token = try scanner.next() {
            guard case .word(let name) = token, try scanner.next() == .mark("{") else {
                throw scanner.error("a section must begin with its name and {")
            }
            guard sections[name] == nil else { throw scanner.error("the section \(name) is given again") }
            var options: [String: String] = [:]
            while try !scanner.takes("}") {
                let module = try Self.entry(&scanner, into: &options, used?.contains(name) == false ? nil : environment)
                if module.hasSuffix("Krb5LoginModule") { kerberosSections.insert(name) }
            }
            guard try scanner.takes(";") else { throw scanner.error("the ; after the } of \(name) is missing") }
            sections[name] = options
        }
    }

    package func has(_ section: String) -> Bool { sections[section] != nil }

    /// Returns the users that a server accepts, from the `user_NAME` options of a section.
    package func users(of section: String) -> [Login] {
        sections[section, default: [:]].filter { $0.key.hasPrefix("user_") }.sorted { $0.key < $1.key }
            .map { Login(user: String($0.key.dropFirst(5)), password: $0.value) }
    }

    /// Returns the login for outgoing connections, from the `username` and `password` options of a section.
    package func login(of section: String) -> Login? {
        guard let user = sections[section]?["username"], let password = sections[section]?["password"] else {
            return nil
        }
        return Login(user: user, password: password)
    }

    /// The options `keyTab` and `principal` of a section that has a `Krb5LoginModule`.
    package func kerberos(of section: String) -> KerberosKeys? {
        guard kerberosSections.contains(section), let options = sections[section] else { return nil }
        return KerberosKeys(
            keytab: options["keyTab"].map(Self.path),
            principal: options["principal"] == "*" ? nil : options["principal"])
    }

    /// Converts a `file:` URL to a path, because Java accepts such URLs for login files and keytabs.
    package static func path(_ location: String) -> String {
        guard let start = ["file://", "file:"].first(where: location.lowercased().hasPrefix) else { return location }
        return String(location.dropFirst(start.count))
    }

    /// Parses one entry into `options`, and returns the class name of its login module.
    private static func entry(
        _ scanner: inout LoginScanner, into options: inout [String: String], _ environment: [String: String]?
    ) throws(SecurityError) -> String {
        guard case .word(let module) = try scanner.next(), case .word(let flag) = try scanner.next(),
            ["required", "requisite", "sufficient", "optional"].contains(flag.lowercased())
        else {
            throw scanner.error("an entry must begin with a class and required, requisite, sufficient or optional")
        }
        while try !scanner.takes(";") {
            let missing = scanner.error("the ; after the last option is missing")
            guard case .word(let key) = try scanner.next() else { throw missing }
            guard try scanner.takes("="), case .word(let value) = try scanner.next() else {
                throw scanner.error("an option must look like key=\"value\"")
            }
            guard let environment else { continue }
            guard let expanded = expand(value, environment) else {
                throw scanner.error("\(key) names a variable that is not in the environment, or is empty there")
            }
            options[key] = expanded
        }
        return module
    }

    /// Substitutes `${NAME}` variables, or returns `nil` if one is missing or empty. As in Java, `${/}` is the path
    /// separator and `${{…}}` is left unchanged.
    private static func expand(_ value: String, _ environment: [String: String]) -> String? {
        var (text, rest) = ([UInt8](), Array(value.utf8)[...])
        while let start = rest.firstRange(of: "${".utf8) {
            let isLiteral = rest[start.upperBound...].first == UInt8(ascii: "{")
            guard let end = rest[start.upperBound...].firstRange(of: (isLiteral ? "}}" : "}").utf8) else { break }
            let name = String(decoding: rest[start.upperBound..<end.lowerBound], as: UTF8.self)
            guard let found = isLiteral ? "${\(name)}}" : name == "/" ? name : environment[name], !found.isEmpty else {
                return nil
            }
            text += rest[..<start.lowerBound] + found.utf8
            rest = rest[end.upperBound...]
        }
        return String(decoding: text + rest, as: UTF8.self)
    }
}
