import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS

/// A folder with a certificate authority (CA) and the certificates that it has signed.
struct CertificateFolder {
    static let authorityDays = 3_650

    let path: String
    /// Whether the CA was created when this folder was opened.
    let isNew: Bool
    private let authority: CertifiedKey
    private let now: CalendarTime

    static func trustFile(in path: String) -> String { path + "/ca.pem" }
    static func listFile(in path: String) -> String { path + "/ca-crl.pem" }
    static func authorityFile(in path: String) -> String { path + "/ca-key.pem" }
    static func file(ofServer host: String, in path: String) -> String { "\(path)/server-\(host).pem" }

    /// Opens the folder, and makes it and its authority if they are missing.
    init(_ path: String) throws(ToolFailure) {
        self.path = path
        now = CalendarTime(SystemClock.wallTime())
        let (trust, key) = (Self.trustFile(in: path), Self.authorityFile(in: path))
        do {
            var disk = FileDisk()
            let hasTrust = try disk.exists(trust)
            isNew = try !disk.exists(key)
            if isNew {
                guard !hasTrust else { throw SecurityError("\(key) is missing: only it can sign for \(trust)") }
                let name = "Conclave authority " + SystemRandom.bytes(4).hexDigits
                let validity = now.adding(days: -1)...now.adding(days: Self.authorityDays)
                authority = try CertifiedKey(.init(name: name, use: .authority, validity: validity), signedBy: nil)
                try disk.createDirectory(path)
                try PrivateFile.write(authority.pem(), to: key)
            } else {
                authority = try CertifiedKey(file: key)
            }
            if !hasTrust { try PrivateFile.write(authority.certificatePEM, to: trust, mode: 0o644) }
        } catch {
            throw ToolFailure("\(error)")
        }
        guard now < end else { throw ToolFailure("the CA in \(key) expired on \(end)") }
    }

    /// The expiry time of the CA's certificate.
    var end: CalendarTime { authority.certificate.end }

    /// Whether an existing CA has no revocation list file, so that its earlier revocations are unknown.
    var lacksList: Bool { !isNew && PrivateFile.stamp(Self.listFile(in: path)) == nil }

    /// Writes the CA's certificate and its revocation list to one file, if the file is missing or there are
    /// certificates to revoke. Other CAs and lists in the file are kept, unless the CA is new.
    ///
    /// - Parameter files: The files with the certificates to revoke, which this CA must have issued.
    /// - Returns: The revoked certificates and the total length of the list, or `nil` if nothing was written.
    func revoke(_ files: [String]) throws(ToolFailure) -> (certificates: [Certificate], count: Int)? {
        guard !files.isEmpty || isNew || lacksList else { return nil }
        do {
            let (target, label) = (Self.listFile(in: path), RevocationList.label)
            let certificates = try files.map(certificate(in:))
            // Lock the folder, because two concurrent revocations would overwrite each other's additions to the list.
            let lock = try files.isEmpty ? nil : lock()
            defer { withExtendedLifetime(lock) {} }
            var (own, others) = ([RevocationList](), "")
            if !isNew, !lacksList {
                for der in try Self.read(target, "CERTIFICATE", { $0 }) where der != authority.certificate.der {
                    others += PEM.text("CERTIFICATE", der)
                }
                for (der, list) in try Self.read(target, label, { ($0, try RevocationList(der: $0)) }) {
                    if list.issuer.mayBe(authority.certificate.asIssuer) {
                        own.append(list)
                    } else {
                        others += PEM.text(label, der)
                    }
                }
            }
            let list = try authority.revocationList(of: certificates, after: own, at: now)
            try PrivateFile.write(authority.certificatePEM + list + others, to: target, mode: 0o644)
            return (certificates, try Self.read(target, label, RevocationList.init)[0].count)
        } catch {
            throw ToolFailure("\(error)")
        }
    }

    private func lock() throws -> DirectoryLock {
        do { return try DirectoryLock(path) } catch {
            guard case .inUse = error else { throw error }
            throw SecurityError("another command is revoking certificates in \(path); try again")
        }
    }

    private func certificate(in file: String) throws -> Certificate {
        let certificate = try Self.read(file, "CERTIFICATE", Certificate.init)[0]
        guard certificate.issuer.mayBe(authority.certificate.asIssuer) else {
            throw SecurityError(
                "the certificate in \(file) is not of the CA in \(path), but of \(certificate.issuer.name)")
        }
        guard !certificate.isAuthority else { throw SecurityError("\(file) is the CA itself; make a new one instead") }
        return certificate
    }

    /// Parses all PEM blocks with the given label. Throws if there are none.
    private static func read<Item>(_ file: String, _ label: String, _ parse: ([UInt8]) throws -> Item) throws -> [Item]
    {
        let bytes = try StoreFile.read(file)
        do {
            guard let items = try PEM(bytes)?.blocks(label).map(parse), !items.isEmpty else {
                throw SecurityError("it has no \(label) in PEM")
            }
            return items
        } catch {
            throw SecurityError("\(file): \(error)")
        }
    }

    /// - Parameter hosts: The server's names and addresses. The first is required and determines the file name.
    func issue(server hosts: [String], days: Int) throws(ToolFailure) -> (file: String, certificate: Certificate) {
        // Client names cannot contain a space, so no client can have this identity.
        let name = String("server \(hosts[0])".prefix(64))
        let use = CertificateDraft.Use.server(hosts.map { CertificateDraft.Host($0) })
        return try issue(name, use, days, to: Self.file(ofServer: hosts[0], in: path))
    }

    func issue(client name: String, days: Int) throws(ToolFailure) -> (file: String, certificate: Certificate) {
        try issue(name, .client, days, to: "\(path)/client-\(name).pem")
    }

    private func issue(
        _ name: String, _ use: CertificateDraft.Use, _ days: Int, to file: String
    ) throws(ToolFailure) -> (file: String, certificate: Certificate) {
        // Start the validity a day early, to allow for machines whose clocks are behind.
        let validity = now.adding(days: -1)...min(now.adding(days: days), end)
        do {
            let key = try CertifiedKey(.init(name: name, use: use, validity: validity), signedBy: authority)
            try PrivateFile.write(key.pem(), to: file)
            return (file, key.certificate)
        } catch {
            throw ToolFailure("\(error)")
        }
    }
}
