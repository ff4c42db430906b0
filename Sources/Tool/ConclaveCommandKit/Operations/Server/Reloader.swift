import ConclaveCore
import ConclaveServer
import ConclaveSystem

/// Reads a server's configuration, certificates and passwords again at each SIGHUP.
struct Reloader: Sendable {
    private typealias Reading = (result: Result<LoadedConfiguration, any Error>, warnings: [String])

    /// The SIGHUP signals. The stream buffers signals that arrive while the server is starting.
    let signals: AsyncStream<Signal>
    /// The source to reload from, or `nil` if the whole configuration came from the command line.
    let source: ConfigurationSource?
    let started: LoadedConfiguration

    /// Reloads on each signal until the task is cancelled.
    func run(_ server: ZooKeeperServer, log: (ServerEvent) -> Void, notify: (String) -> Void) async {
        var reload = ConfigurationReload(started)
        for await _ in signals where !Task.isCancelled {
            notify("RELOADING=1")
            let (result, warnings) = await read()
            for warning in warnings { log(ServerEvent(.warning, warning)) }
            switch result {
            case .success(let loaded):
                await server.reload(loaded.configuration)
                reload.take(loaded).forEach(log)
            case .failure(let error):
                await server.reload(nil)
                log(ServerEvent(.error, "the configuration stays as it was: \(Tool.failure(error).message)"))
            }
            if !Task.isCancelled { notify("READY=1") }
        }
    }

    /// Reads the configuration on a separate thread, because the disk may hang.
    private func read() async -> Reading {
        let reading = OneShot<Reading>()
        do {
            _ = try ThreadHandle(name: "conclave-reload") {
                var warnings: [String] = []
                let result = Result<LoadedConfiguration, any Error> { try source?.load(warnings: &warnings) ?? started }
                reading.fire((result, warnings))
            }
        } catch {
            return (.failure(error), [])
        }
        return await reading.outcome()
    }
}
