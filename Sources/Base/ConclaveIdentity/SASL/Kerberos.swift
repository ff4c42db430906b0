/// The result of passing one token to the Kerberos library. State machines do no I/O, so their drivers make the call
/// and report this result.
package enum KerberosStep: Equatable, Sendable {
    case send([UInt8])
    /// On a client: the server is authenticated. Send this final token, whose reply carries no token.
    case sendLast([UInt8])
    /// On a server: the client is authenticated as `user`.
    case accepted(user: String)
    case failed(String)
    /// On a client: no ticket can be obtained at the moment, but a retry may succeed.
    case outage(String)
    /// Too many logins are queued, so this login was not processed. A retry on another connection may succeed.
    case busy
}

/// The keytab and principal that identify a server's Kerberos key.
package struct KerberosKeys: Equatable, Sendable {
    /// The path of the keytab, or `nil` for the system's default keytab.
    package let keytab: String?
    /// The server's principal, or `nil` to accept any principal in the keytab.
    package let principal: String?

    package init(keytab: String?, principal: String?) { (self.keytab, self.principal) = (keytab, principal) }
}
