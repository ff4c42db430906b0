import CConclaveSecurity
import ConclaveCore
import ConclaveIdentity
import ConclaveSystem

/// The GSS-API objects for one side of one login. Every call may block, and only one thread may use them at a time.
final class KerberosContext {
    private let library: GSS
    private var functions: conclave_gss_functions { library.functions }
    private var service: OpaquePointer?
    private var client: OpaquePointer?
    private var credential: OpaquePointer?
    private var context: OpaquePointer?

    private static let (mutual, integrity, anonymous): (UInt32, UInt32, UInt32) = (2, 32, 64)

    /// Creates the server's side of a login.
    init(accepting keys: KerberosKeys) throws(SecurityError) {
        library = try GSS.shared.get()
        if let principal = keys.principal { try name(principal, as: functions.GSS_KRB5_NT_PRINCIPAL_NAME) }
        try acquire(service, usage: 2, keys.keytab.map { [("keytab", $0)] } ?? [])
    }

    /// Creates the client's side of a login. Without a keytab, it uses the user's default ticket cache.
    init(dialling service: String, at host: String, keytab: String?) throws(SecurityError) {
        library = try GSS.shared.get()
        try name("\(service)@\(host)", as: functions.GSS_C_NT_HOSTBASED_SERVICE)
        // With a keytab, use a private in-memory ticket cache, so that the user's tickets are neither used nor
        // replaced.
        if let keytab {
            // Check that the keytab is readable, because the library would misleadingly report a missing credentials
            // cache. A name with a colon has a type prefix and is not a plain path.
            if !keytab.contains(":") {
                do { _ = try PrivateFile.read(keytab, limitBytes: Limits.keyFile.value) } catch {
                    throw SecurityError("Kerberos: the keytab \(error)")
                }
            }
            try acquire(nil, usage: 1, [("client_keytab", keytab), ("ccache", "MEMORY:conclave-" + keytab)])
        }
    }

    deinit {
        var detail: UInt32 = 0
        if context != nil { _ = functions.gss_delete_sec_context(&detail, &context, nil) }
        if credential != nil { _ = functions.gss_release_cred(&detail, &credential) }
        if service != nil { _ = functions.gss_release_name(&detail, &service) }
        if client != nil { _ = functions.gss_release_name(&detail, &client) }
    }

    func initiate(_ token: [UInt8]) throws(SecurityError) -> (bytes: [UInt8], needsToken: Bool) {
        var granted: UInt32 = 0
        let step = try library.call(token) {
            functions.gss_init_sec_context(
                &$0, credential, &context, service, functions.gss_mech_krb5, Self.mutual | Self.integrity, 0, nil, &$1,
                nil, &$2, &granted, nil)
        }
        guard step.needsToken || granted & Self.mutual != 0 else {
            throw SecurityError("Kerberos: mutual authentication of the server failed")
        }
        return step
    }

    /// Verifies a client's ticket, and returns the client's principal and the token to send back.
    func accept(_ token: [UInt8]) throws(SecurityError) -> (principal: String, answer: [UInt8]) {
        var granted: UInt32 = 0
        let step = try library.call(token) {
            functions.gss_accept_sec_context(&$0, &context, credential, &$1, nil, &client, nil, &$2, &granted, nil, nil)
        }
        guard !step.needsToken else { throw SecurityError("Kerberos: the token is not a ticket") }
        let name = try library.call { detail, _, output in functions.gss_display_name(&detail, client, &output, nil) }
        guard granted & Self.anonymous == 0, let principal = String(validating: name.bytes, as: UTF8.self),
            !principal.hasPrefix("WELLKNOWN/")
        else { throw SecurityError("Kerberos: the ticket names no principal") }
        return (principal, step.bytes)
    }

    func wrap(_ bytes: [UInt8]) throws(SecurityError) -> [UInt8] {
        try library.call(bytes) { functions.gss_wrap(&$0, context, 0, 0, &$1, nil, &$2) }.bytes
    }

    func unwrap(_ token: [UInt8]) throws(SecurityError) -> [UInt8] {
        try library.call(token) { functions.gss_unwrap(&$0, context, &$1, &$2, nil, nil) }.bytes
    }

    private func name(_ text: String, as form: OpaquePointer?) throws(SecurityError) {
        try library.call(Array(text.utf8)) { detail, input, _ in
            functions.gss_import_name(&detail, &input, form, &service)
        }
    }

    /// Acquires the credential for this side of the login.
    /// - Parameter usage: 1 for a client (GSS_C_INITIATE), or 2 for a server (GSS_C_ACCEPT).
    private func acquire(_ name: OpaquePointer?, usage: Int32, _ settings: [(String, String)]) throws(SecurityError) {
        let texts = settings.flatMap { [$0, $1] }.map { text in
            let copy = UnsafeMutableBufferPointer<CChar>.allocate(capacity: text.utf8CString.count)
            _ = copy.initialize(from: text.utf8CString)
            return copy
        }
        defer { for text in texts { text.deallocate() } }
        let entries = settings.indices.map {
            gss_setting(key: texts[2 * $0].baseAddress, value: texts[2 * $0 + 1].baseAddress)
        }
        try library.call { detail, _, _ in
            entries.withUnsafeBufferPointer { entries in
                var store = gss_settings(count: UInt32(entries.count), entries: entries.baseAddress)
                return functions.gss_acquire_cred_from(
                    &detail, name, 0, functions.gss_mech_set_krb5, usage, &store, &credential, nil, nil)
            }
        }
    }
}
