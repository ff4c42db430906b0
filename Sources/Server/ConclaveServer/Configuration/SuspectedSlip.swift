import ConclaveTree

/// An entry without effect that may ask for a protection. It stops the start only if the server lacks that protection.
struct SuspectedSlip {
    let entry: ConfigurationEntry
    /// The protecting key that the entry resembles.
    let key: ConfigurationKey
    /// The beginning of the error message. It must not contain a value, which could be a secret.
    let reason: String
    /// Whether the entry can only be a misspelling. Otherwise it may be a leftover, or be meant for another program.
    var isCertain = false

    /// Returns whether the entry asks for a protection that no other setting gives. An uncertain entry must also ask
    /// clearly, and for a protection that applies to the server.
    ///
    /// - Parameter values: the raw values of the keys that are set.
    func losesProtection(in configuration: ServerConfiguration, values: [String: String]) -> Bool {
        if isCertain { return values[key.name] != entry.value && !demandsLogin(alreadyRequiredBy: configuration) }
        guard let protection = key.protection, protection.isClearlyRequested(by: entry), applies(to: configuration)
        else { return false }
        guard let value = values[key.name] else { return protection.request != .on || key.standard != "`true`" }
        return !protection.isRequested(by: ConfigurationEntry(key: key.name, value: value, origin: entry.origin))
    }

    /// Returns whether the entry asks clients for a login that the server requires anyway.
    private func demandsLogin(alreadyRequiredBy configuration: ServerConfiguration) -> Bool {
        let required = configuration.security.requiredSchemes
        switch key.name {
        case "enforce.auth.enabled": return !required.isEmpty
        case "enforce.auth.schemes": return configuration.security.requiresSASL
        case "sessionRequireClientSASLAuth": return required == [.sasl]
        default: return false
        }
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
