import CConclaveSecurity
import ConclaveCore
import ConclaveIdentity

/// Translates OpenSSL's errors into messages that an operator can act on.
extension TLSEngine {
    /// The name of the peer in error messages.
    package var peerName: String {
        guard case .dialling(let host, let port) = role else { return "the client" }
        return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    func failure() -> SecurityError {
        let reasons = library.takeReasons()
        guard let (leaf, result) = buffers.check.verdict, case .failure(let refusal) = result else {
            return SecurityError(String(explain(reasons).prefix(1_000)).visible())
        }
        return error(refusal, of: leaf)
    }

    /// Returns an error that explains why the peer's certificate was rejected.
    package func error(_ refusal: CertificateRefusal, of leaf: Certificate) -> SecurityError {
        var text = "the certificate of \(peerName) (\(leaf.owner.prefix(300))) \(refusal.predicate(of: leaf))"
        if refusal.reason == .wrongHost, case .dialling(let host, _) = role {
            text = "the certificate of \(peerName) is not for \"\(host)\": it names \(leaf.names)"
        }
        // An untrusted peer controls the text in its certificate, so truncate it and escape control characters.
        return SecurityError(String(text.prefix(1_000)).visible())
    }

    private func explain(_ reasons: String) -> String {
        func says(_ phrases: String...) -> Bool { phrases.contains { reasons.contains($0) } }
        let settings = context.settings
        if says("did not return a certificate") {
            return "the client sent no certificate, and \(settings.keyPrefix)clientAuth=need"
        }
        if says("alert certificate required") { return "\(peerName) wants a certificate, and we have none" }
        if says("alert unknown ca", "alert bad certificate", "alert certificate", "alert unsupported certificate") {
            return context.certificate == nil
                ? "\(peerName) wants a certificate, and we have none"
                : "\(peerName) refused our certificate: \(reasons)"
        }
        if says("unsupported protocol", "alert protocol version") {
            let spoken = [(TLSSettings.Version.tls12, "1.2"), (.tls13, "1.3")].filter {
                settings.versions.contains($0.0)
            }
            return "no common TLS version with \(peerName): we speak \(spoken.map(\.1).joined(separator: " and "))"
        }
        if says("wrong version number", "http request", "packet length too long") {
            return role == .accepting ? Self.plainClient.description : "\(peerName) does not speak TLS on this port"
        }
        if says("alert handshake failure") {
            return "\(peerName) refused the handshake: it wants a certificate, or other cipher suites"
        }
        return "TLS with \(peerName) failed: \(reasons)"
    }

    /// The error that a TLS port reports when a client sends something other than TLS.
    package static let plainClient = SecurityError("not TLS: is this a client without TLS?")
    /// The record that a TLS port sends to a client without TLS: the fatal alert `protocol_version`.
    package static let alertToPlainClient: [UInt8] = [0x15, 3, 3, 0, 2, 2, 70]
    /// The alert `close_notify`. A peer that sends it in place of a handshake only wants to see the server close.
    package static let farewell: [UInt8] = [0x15, 3, 3, 0, 2, 1, 0]
}
