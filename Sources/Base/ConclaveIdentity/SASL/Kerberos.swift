/// What the Kerberos library has made of a token. The machines ask their drivers for it.
package enum KerberosStep: Equatable, Sendable {
    case send([UInt8])
    /// At a client: the server has proven itself, and answers this with no token.
    case sendLast([UInt8])
    /// At a server: the client has proven itself.
    case accepted(user: String)
    case failed(String)
    /// At a client: there is no ticket at the moment.
    case outage(String)
    /// Too many logins wait. That says nothing about this one: another connection may succeed.
    case busy
}

/// Where a server's key is.
package struct KerberosKeys: Equatable, Sendable {
    /// `nil` for the system's.
    package let keytab: String?
    /// `nil` for any that the keytab has.
    package let principal: String?
}
