/// An entry without effect that may ask for a protection, but may also be a leftover or be meant for another program.
///
/// Unlike a certain misspelling, the entry stops the start only if the server really lacks what the entry asks for.
struct SuspectedSlip {
    let entry: ConfigurationEntry
    /// The protecting key that the entry resembles.
    let key: ConfigurationKey
    /// The beginning of the error message. It must not contain a value, which could be a secret.
    let reason: String

    /// Returns whether the entry clearly asks for a protection that applies to the server, and that no other setting
    /// gives.
    ///
    /// - Parameter values: the raw values of the keys that are set.
    func losesProtection(in configuration: ServerConfiguration, values: [String: String]) -> Bool {
        guard let protection = key.protection, protection.isClearlyRequested(by: entry), applies(to: configuration)
        else { return false }
        guard let value = values[key.name] else { return protection.request != .on || key.standard != "`true`" }
        return !protection.isRequested(by: ConfigurationEntry(key: key.name, value: value, origin: entry.origin))
    }

    /// Returns whether the key could make this server any stricter.
    private func applies(to configuration: ServerConfiguration) -> Bool {
        let security = configuration.security
        switch key.name {
        // A missing list of users lets nobody in, and a server that requires SASL refuses to start without one.
        case "conclave.users", "conclave.loginFile": return false
        case "enforce.auth.enabled", "enforce.auth.schemes", "sessionRequireClientSASLAuth":
            return security.requiredSchemes.isEmpty
        case let name where name.hasPrefix("admin.") || name == "conclave.console":
            return configuration.adminPort != nil
        case let name where name.hasPrefix("ssl.quorum."): return configuration.usesQuorumKeys
        case let name where name.hasPrefix("ssl."): return security.servesTLS
        default: return true
        }
    }
}
