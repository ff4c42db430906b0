import ConclaveArguments
import ConclaveIdentity
import ConclaveSystem

/// `conclave certificates`: creates a certificate authority (CA), and issues and revokes certificates.
package enum CertificatesTool: ToolCommand {
    static let localHosts = ["localhost", "127.0.0.1", "::1"]
    static let defaultDays = 365

    static let host = OptionSpecification(
        "--host", value: "HOST[,HOST…]", repeats: true,
        help: "create server-HOST.pem for a server with these names and addresses")
    static let client = OptionSpecification(
        "--client", value: "NAME", repeats: true, help: "create client-NAME.pem with the identity x509:CN=NAME")
    static let days = OptionSpecification(
        "--days", value: "COUNT", help: "validity of the new certificates in days (default: \(defaultDays))")
    static let revoke = OptionSpecification(
        "--revoke", value: "FILE", repeats: true, help: "add the certificate in this file to the list in ca-crl.pem")

    package static let specification = CommandSpecification(
        "certificates", summary: "create a CA, and issue and revoke certificates for TLS", usage: "DIRECTORY [OPTIONS]",
        examples: """
            conclave certificates keys --host zk1.example,10.0.0.1 --host zk2.example --client shop
            conclave certificates keys --revoke keys/client-shop.pem --client shop
            """,
        details: """
            This command is meant for tests and small installations, and requires the OpenSSL library. The first call \
            creates a CA that is valid for ten years. Give ca-crl.pem to every server and ca.pem to every client. \
            Keep ca-key.pem secret, because it can sign certificates.

            Each server or client file contains a key and its certificate, and only you can read it. To renew one, \
            issue it again. Without --host, --client or --revoke, you get server-localhost.pem and client-admin.pem.

            ca-crl.pem contains the CA and its revocation list (CRL). A server or client that has it as its trust \
            store refuses the revoked certificates. Renewing does not revoke the old certificate, and --revoke needs \
            the old file. If one call both revokes and issues certificates, it revokes first.
            """,
        options: [host, client, days, revoke], arguments: 1...1, offers: .directories,
        statuses: [(ExitCode.failed, "OpenSSL is not available, or a file cannot be read or written")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let days = try arguments.integer(days, in: 1...CertificateFolder.authorityDays) ?? defaultDays
        var servers = arguments.texts(host).map {
            $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        }
        var clients = arguments.texts(client)
        for name in servers.joined() where SocketAddress(host: name, port: 0) == nil && !isName(name, upTo: 200) {
            throw UsageError("\(host.name): \"\(name)\" is neither the name of a host nor an address")
        }
        for name in clients where !isName(name, upTo: 64) {
            throw UsageError("\(client.name): \"\(name)\" must have 1 to 64 letters, digits, dots, - and _")
        }
        let (path, revoked) = (arguments.positional[0], arguments.texts(revoke))
        if servers.isEmpty, clients.isEmpty, revoked.isEmpty { (servers, clients) = ([localHosts], ["admin"]) }
        guard revoked.isEmpty || PrivateFile.stamp(CertificateFolder.authorityFile(in: path)) != nil else {
            throw ToolFailure("\(CertificateFolder.authorityFile(in: path)) is missing: only the CA can revoke")
        }

        let folder = try CertificateFolder(path)
        if folder.isNew {
            context.console.line("\(CertificateFolder.trustFile(in: folder.path)): the authority, until \(folder.end)")
            context.console.line("\(CertificateFolder.authorityFile(in: folder.path)): its key; give it to nobody")
        }
        if folder.lacksList {
            let text = "\(CertificateFolder.listFile(in: path)) is re-created; it lacks what an earlier one has revoked"
            context.console.errorLine(context.console.errorStyle.yellow("warning: ") + text)
        }
        if let (certificates, count) = try folder.revoke(revoked), !certificates.isEmpty {
            for (file, certificate) in zip(revoked, certificates) {
                context.console.line("\(file): revoked \(certificate.owner)")
            }
            let list = CertificateFolder.listFile(in: path)
            context.console.line("\(list): \(count) revoked in all; copy it over the servers' trust store")
        }
        for hosts in servers {
            let (file, certificate) = try folder.issue(server: hosts, days: days)
            context.console.line("\(file): the server \(hosts.joined(separator: ", ")), until \(certificate.end)")
        }
        for name in clients {
            let (file, certificate) = try folder.issue(client: name, days: days)
            context.console.line("\(file): the client x509:\(certificate.subject), until \(certificate.end)")
        }
        return ExitCode.success
    }

    private static func isName(_ text: String, upTo length: Int) -> Bool {
        (1...length).contains(text.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }
}
