import Foundation
import RecipesEmbedded

/// One replica of the service that the checks `embedded` measure. The variable `REPLICA` holds its settings as JSON.
@main
struct EmbeddedReplica: Decodable {
    let members: [String]
    let dataDirectory: String
    let secret: String
    let alternateSecret: String?
    let serverSettings: [String: String]?
    /// The directory that `conclave certificates` has written, if the client uses TLS.
    let certificates: String?
    /// Whether the members are dedicated servers, so that the replica embeds none.
    let usesDedicatedServers: Bool?
    /// Whether the replica holds its term and its lock without doing any work.
    let isIdle: Bool?
    /// Whether the replica asks for no signal handling, and waits for a line of input before it calls the library.
    let isGuest: Bool?

    static func main() async {
        do {
            let settings = ProcessInfo.processInfo.environment["REPLICA"] ?? "{}"
            try await JSONDecoder().decode(Self.self, from: Data(settings.utf8)).run()
        } catch {
            report("threw", (error as? ZooKeeperError)?.code == .badConfiguration ? "badConfiguration" : "other", error)
            exit(1)
        }
    }

    private func run() async throws {
        if isGuest == true {
            report("launched")
            _ = readLine()
        }
        var client = ZooKeeperClient.Options(instruments: .silent)
        client.tls = certificates.map { .init(trustFile: $0 + "/ca.pem", certificateFile: $0 + "/client-shop.pem") }
        if usesDedicatedServers == true {
            client.credentials = [.sasl(user: "embedded", password: secret)]
            return try await withEnsembleClient(
                connectingTo: members.joined(separator: ","), options: client, stopsOnSignal: true, serve)
        }
        let options = EmbeddedEnsembleOptions(
            alternateSecret: alternateSecret, client: client, serverSettings: serverSettings ?? [:]
        ) { event in report(event.kind.rawValue, event.level, event) }
        try await withEmbeddedEnsemble(
            members: members, dataDirectory: dataDirectory, secret: secret, options: options,
            stopsOnSignal: isGuest != true, serve)
    }

    private func serve(_ ensemble: EnsembleClient) async throws {
        report("started")
        Thread.detachNewThread { Commands(ensemble: ensemble).readAll() }
        let name = URL(fileURLWithPath: dataDirectory).lastPathComponent
        try await Workload(ensemble: ensemble, name: name, isIdle: isIdle == true).run()
    }
}

/// Writes a line to standard error without buffering. It begins with the time in nanoseconds on the monotonic clock,
/// which all processes share. Standard output stays unused, so that any output of the library is noticed.
func report(_ kind: String, _ values: Any..., at time: DispatchTime = .now()) {
    let words = ["\(time.uptimeNanoseconds)", kind] + values.map { "\($0)" }
    FileHandle.standardError.write(Data((words.joined(separator: " ") + "\n").utf8))
}
