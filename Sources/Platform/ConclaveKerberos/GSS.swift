import CConclaveSecurity
import ConclaveIdentity

/// The system's Kerberos library, loaded when it is first used. Its calls may wait for files and for the network.
// SAFETY: It holds pointers to functions and constants of a library that stays loaded. None of them changes.
struct GSS: @unchecked Sendable {
    let functions: conclave_gss_functions

    static let shared: Result<GSS, SecurityError> = {
        #if canImport(Darwin)
        return .failure(SecurityError("Kerberos is not available on macOS"))
        #else
        guard !conclave_is_static() else {
            return .failure(
                SecurityError("this program is linked statically and cannot load Kerberos: that needs another build"))
        }
        var functions = conclave_gss_functions()
        guard let reason = conclave_gss_open("libgssapi_krb5.so.2", &functions) else {
            return .success(GSS(functions: functions))
        }
        let advice = "install libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (Fedora, RHEL)"
        return .failure(SecurityError("Kerberos needs MIT's library on Linux (\(String(cString: reason))): \(advice)"))
        #endif
    }()

    var defaultRealm: String? {
        var (context, realm): (OpaquePointer?, UnsafeMutablePointer<CChar>?)
        guard functions.krb5_init_context(&context) == 0 else { return nil }
        defer { functions.krb5_free_context(context) }
        guard functions.krb5_get_default_realm(context, &realm) == 0, let realm else { return nil }
        defer { functions.krb5_free_default_realm(context, realm) }
        return String(cString: realm)
    }

    /// Calls a GSS-API function with an input buffer, and copies and frees its output buffer.
    ///
    /// - Returns: the output, and whether the function needs another token from the peer.
    @discardableResult
    func call(
        _ bytes: [UInt8] = [],
        _ body: (_ detail: inout UInt32, _ input: inout gss_bytes, _ output: inout gss_bytes) -> UInt32
    ) throws(SecurityError) -> (bytes: [UInt8], needsToken: Bool) {
        var (detail, output) = (UInt32(0), gss_bytes())
        let status = bytes.withUnsafeBytes { memory in
            var input = gss_bytes(length: memory.count, bytes: memory.baseAddress)
            return body(&detail, &input, &output)
        }
        let made = take(&output)
        guard status > 1 else { return (made, status == 1) }
        // Omit the major status if it is the generic GSS_S_FAILURE, because the minor status then has the real reason.
        let unspecified: UInt32 = 13 << 16
        let texts = [status == unspecified ? "" : text(status, kind: 1), detail == 0 ? "" : text(detail, kind: 2)]
        let start = Self.outages.contains(Int32(bitPattern: detail)) ? Self.outageStart : "Kerberos: "
        throw SecurityError(start + texts.filter { !$0.isEmpty }.joined(separator: ": ").prefix(1_000))
    }

    /// Whether a call has failed because no KDC has answered.
    static func isOutage(_ error: SecurityError) -> Bool { error.description.hasPrefix(outageStart) }

    private static let outageStart = "Kerberos is unavailable: "
    /// The error codes that mean that no KDC is available: `KRB5_KDC_UNREACH`, `KRB5_REALM_CANT_RESOLVE` and
    /// `KRB5KDC_ERR_SVC_UNAVAILABLE`.
    private static let outages: [Int32] = [-1_765_328_228, -1_765_328_164, -1_765_328_355]

    private func text(_ code: UInt32, kind: Int32) -> String {
        var (detail, position, output) = (UInt32(0), UInt32(0), gss_bytes())
        _ = functions.gss_display_status(&detail, code, kind, nil, &position, &output)
        return String(decoding: take(&output), as: UTF8.self)
    }

    private func take(_ output: inout gss_bytes) -> [UInt8] {
        guard let start = output.bytes else { return [] }
        var detail: UInt32 = 0
        defer { _ = functions.gss_release_buffer(&detail, &output) }
        return Array(UnsafeRawBufferPointer(start: start, count: output.length))
    }
}
