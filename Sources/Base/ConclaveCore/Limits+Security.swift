extension Limits {
    package static let handshakes = Limit(
        "TLS handshakes under way", 1_000, .connections,
        beyond: "Further connections wait. A handshake that has taken two seconds is ended to make room.",
        reason: "Each takes memory before the peer is authenticated.")

    package static let handshakeTime = Limit(
        "TLS handshake, or login of a server", 10, .seconds,
        beyond: "The server closes the connection.",
        reason: "A silent peer must not keep a connection.")

    package static let kerberosLogins = Limit(
        "logins by Kerberos that wait", 1_000, .connections,
        beyond: "The server does not answer, and the client reconnects.",
        reason: "Each has a token of up to 64 KiB, and one thread verifies them.")

    package static let keyFile = Limit(
        "file with keys, certificates or passwords", 16_777_216, .bytes,
        beyond: "The server or the client does not start; a running process keeps the previous contents.",
        reason: "Room for long revocation lists. A wrong path must not cost all memory.")

    package static let auditBacklog = Limit(
        "lines that wait for the audit log", 16_777_216, .bytes,
        beyond: "Further lines are lost, and the server logs how many.",
        reason: "The audit log never stops the server.")

    package static let ofSecurity: [(title: String, limits: [Limit])] = [
        ("Security", [handshakes, handshakeTime, kerberosLogins, keyFile, auditBacklog])
    ]
}
