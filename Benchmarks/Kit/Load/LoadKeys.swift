import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS

/// One certificate for 127.0.0.1, which both the servers and the generator present and trust.
package struct LoadKeys: Sendable {
    package let context: TLSContext
    /// The lines for a server's configuration file.
    package let lines: [String]

    /// Writes the key into a folder that exists.
    package init(in folder: String) throws {
        let (path, now) = (folder + "/key.pem", CalendarTime(SystemClock.wallTime()))
        let draft = CertificateDraft(
            name: "load", use: .server([.init("127.0.0.1")]), validity: now.adding(days: -1)...now.adding(days: 7))
        try PrivateFile.write(CertifiedKey(draft, signedBy: nil).pem(), to: path)
        var settings = TLSSettings()
        (settings.keyStore, settings.trustStore) = (StoreFile(path), StoreFile(path))
        context = try TLSContext(settings)
        lines = ["ssl.keyStore.location=\(path)", "ssl.trustStore.location=\(path)"]
    }
}
