import ConclaveClient

extension EmbeddedEnsembleOptions {
    /// The endings of the configuration keys whose values are paths.
    private static let pathKeyEndings = ["dataLogDir", ".location", ".passwordPath", "File", "conclave.users"]

    /// Returns these options with `transform` applied to every path. A replica opens its files again long after its
    /// start, when the application may have changed its working directory.
    func mappingPaths(_ transform: (String) -> String) -> Self {
        var options = self
        options.client.sessionFile = client.sessionFile.map(transform)
        options.client.tls?.trustFile = client.tls?.trustFile.map(transform)
        options.client.tls?.certificateFile = client.tls?.certificateFile.map(transform)
        options.client.tls?.keyFile = client.tls?.keyFile.map(transform)
        // An empty value unsets a key, and a dash stands for the standard output.
        for (key, value) in serverSettings where !value.isEmpty && value != "-" {
            if Self.pathKeyEndings.contains(where: key.hasSuffix) { options.serverSettings[key] = transform(value) }
        }
        return options
    }
}
