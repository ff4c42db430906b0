import CConclaveSecurity
import ConclaveIdentity
import ConclaveSystem

/// The system's OpenSSL, loaded when TLS is first used. `library.SSL_read(…)` calls the function of that name.
// SAFETY: The table of functions is written before the value is made, and never changed or freed.
@dynamicMemberLookup
struct OpenSSL: @unchecked Sendable {
    private let functions: UnsafePointer<conclave_tls_functions>

    /// The OpenSSL library loaded for this process, or the error from loading it.
    static let shared = load(HostFacts.environment("CONCLAVE_LIBSSL").map { [$0] } ?? files)

    #if canImport(Darwin)
    // Use full paths only, because the copies of libssl that ship with macOS abort a process that loads them.
    private static let files = ["/opt/homebrew/opt/openssl@3", "/usr/local/opt/openssl@3", "/opt/local"].map {
        $0 + "/lib/libssl.3.dylib"
    }
    private static let packages = "openssl@3 (Homebrew) or openssl3 (MacPorts)"
    #else
    private static let files = ["libssl.so.3", "libssl.so.4", "libssl.so.1.1"]
    private static let packages = "libssl3 (Debian, Ubuntu) or openssl-libs (Fedora, RHEL)"
    #endif

    /// Loads the first of these libraries that has all required functions.
    static func load(_ files: [String]) -> Result<OpenSSL, SecurityError> {
        // In a statically linked program, loading OpenSSL would also load a second C library.
        guard !conclave_is_static() else {
            return .failure(
                SecurityError("this program is linked statically and cannot load OpenSSL: TLS needs another build"))
        }
        var reasons: [String] = []
        for file in files {
            var found = conclave_tls_functions()
            if let reason = conclave_tls_open(file, &found).map({ String(cString: $0) }) {
                reasons.append(reason.hasPrefix(file) ? reason : "\(file): \(reason)")
            } else if found.OPENSSL_init_ssl(noCleanupAtExit | errorTexts, nil) != 1 {
                reasons.append("\(file): failed to initialise")
            } else {
                let functions = UnsafeMutablePointer<conclave_tls_functions>.allocate(capacity: 1)
                functions.initialize(to: found)
                return .success(OpenSSL(functions: functions))
            }
        }
        let advice = "install \(packages), or set CONCLAVE_LIBSSL"
        return .failure(SecurityError("TLS needs OpenSSL (\(reasons.joined(separator: "; "))): \(advice)"))
    }

    /// Disables OpenSSL's exit handler, because other threads may still use the library while the process exits.
    private static let noCleanupAtExit: UInt64 = 0x80000
    private static let errorTexts: UInt64 = 0x200002

    @inline(__always)
    subscript<Function>(dynamicMember name: KeyPath<conclave_tls_functions, Function?>) -> Function {
        // Unwrapping is safe: loading has found every function except OSSL_PROVIDER_load, which `decrypt` checks
        // itself.
        functions.pointee[keyPath: name]!
    }

    /// Runs a step that needs a password. If a cipher is missing, loads OpenSSL's legacy ciphers (RC2, DES) and
    /// retries.
    ///
    /// - Parameter wrongPassword: the error to throw if the step fails for any reason other than a missing algorithm.
    func decrypt<Value>(or wrongPassword: SecurityError, _ step: () -> Value?) throws(SecurityError) -> Value {
        self.ERR_clear_error()
        if let value = step() { return value }
        var reasons = takeReasons()
        let isLacking = {
            ["unsupported", "unknown", "cipherinit", "mac generation"].contains { reasons.contains($0) }
        }
        guard isLacking() else { throw wrongPassword }
        if let load = functions.pointee.OSSL_PROVIDER_load, load(nil, "legacy") != nil {
            _ = load(nil, "default")
            if let value = step() { return value }
            reasons = takeReasons()
            // One wrong password in 256 yields bytes with a valid padding, which the library calls unsupported.
            guard isLacking(), reasons != "unsupported" else { throw wrongPassword }
        }
        throw SecurityError("this OpenSSL lacks the algorithm that protects it (\(reasons))")
    }

    /// Takes ownership of the objects in an OpenSSL stack, and frees the stack.
    func take(stack: OpaquePointer, free: OpenSSLObject.Free) -> [OpenSSLObject] {
        defer { self.OPENSSL_sk_free(stack) }
        var objects: [OpenSSLObject] = []
        while let object = OpenSSLObject(self.OPENSSL_sk_shift(stack), free) { objects.append(object) }
        return objects
    }

    /// Drains this thread's OpenSSL error queue, and returns the reasons as one string.
    func takeReasons() -> String {
        var reasons: [String] = []
        while case let code = self.ERR_get_error(), code != 0 {
            let reason = String(library: self.ERR_reason_error_string(code))
            if !reason.isEmpty, !reasons.contains(reason) { reasons.append(reason) }
        }
        return reasons.isEmpty ? "OpenSSL gives no reason" : reasons.joined(separator: ", ")
    }

    /// Throws unless a call has returned success.
    func check(_ result: some BinaryInteger, _ attempt: @autoclosure () -> String) throws(SecurityError) {
        guard result > 0 else { throw SecurityError("\(attempt()): \(takeReasons())") }
    }

    /// Parses an OpenSSL object by passing `read` a memory BIO that contains the bytes.
    func decode(_ bytes: [UInt8], free: OpenSSLObject.Free, _ read: (OpaquePointer) -> OpaquePointer?) -> OpenSSLObject?
    {
        bytes.withUnsafeBytes { memory in
            guard let source = self.BIO_new_mem_buf(memory.baseAddress, Int32(clamping: memory.count)) else {
                return nil
            }
            defer { _ = self.BIO_free(source) }
            return OpenSSLObject(read(source), free)
        }
    }

    /// Returns the DER encoding of an object, or an empty array if the object is null or cannot be encoded.
    func encode(
        _ object: OpaquePointer?,
        _ write: @convention(c) (OpaquePointer?, UnsafeMutablePointer<UnsafeMutablePointer<UInt8>?>?) -> Int32
    ) -> [UInt8] {
        guard let object, case let length = write(object, nil), length > 0 else { return [] }
        return [UInt8](unsafeUninitializedCapacity: Int(length)) { buffer, count in
            var position = buffer.baseAddress
            count = max(0, Int(write(object, &position)))
        }
    }

    func certificate(_ der: [UInt8]) throws(SecurityError) -> OpenSSLObject {
        guard let object = decode(der, free: self.X509_free, { self.d2i_X509_bio($0, nil) }) else {
            throw SecurityError("a certificate in it cannot be read: \(takeReasons())")
        }
        return object
    }

    func privateKey(_ der: [UInt8]) throws(SecurityError) -> OpenSSLObject {
        guard let object = decode(der, free: self.EVP_PKEY_free, { self.d2i_PrivateKey_bio($0, nil) }) else {
            throw SecurityError("the key in it cannot be read: \(takeReasons())")
        }
        return object
    }

    func isKey(_ key: OpenSSLObject, of certificate: OpenSSLObject) -> Bool {
        defer { self.ERR_clear_error() }
        return key.use { key in certificate.use { self.X509_check_private_key($0, key) } } == 1
    }

    /// Whether a certificate is valid for a host name or IP address. No DNS lookup is made.
    func isCertificate(_ certificate: OpenSSLObject, for host: String) -> Bool {
        let result = certificate.use { certificate in
            switch CertificateDraft.Host(host) {
            case .address(let bytes): self.X509_check_ip(certificate, bytes, bytes.count, 0)
            case .name(let name): self.X509_check_host(certificate, name, name.utf8.count, Self.noPartialWildcards, nil)
            }
        }
        return result == 1
    }

    static let noPartialWildcards: UInt32 = 4
}

/// One reference to an object of the library, which counts its references atomically.
// SAFETY: Both properties are constant. Objects that threads share (contexts, stores, keys, certificates, CRLs) are set
// up before they are shared, and OpenSSL locks whatever it changes in them later. A session passes between threads
// under a mutex.
final class OpenSSLObject: @unchecked Sendable {
    typealias Free = @convention(c) (OpaquePointer?) -> Void

    private let pointer: OpaquePointer
    private let free: Free

    init?(_ pointer: OpaquePointer?, _ free: Free) {
        guard let pointer else { return nil }
        self.pointer = pointer
        self.free = free
    }

    deinit { free(pointer) }

    /// The object lives at least until `body` returns.
    func use<Value, Failure>(_ body: (OpaquePointer) throws(Failure) -> Value) throws(Failure) -> Value {
        defer { withExtendedLifetime(self) {} }
        return try body(pointer)
    }
}

extension String {
    /// Copies a C string from OpenSSL. A null pointer gives an empty string.
    init(library text: UnsafePointer<CChar>?) { self = text.map { String(cString: $0) } ?? "" }
}
