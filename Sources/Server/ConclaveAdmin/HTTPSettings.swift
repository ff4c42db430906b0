import ConclaveCore
import ConclaveSystem

/// The settings of the admin port, the console and the Prometheus port.
package struct HTTPSettings: Sendable {
    /// The configuration keys whose values need custom parsing.
    package enum Special: Sendable { case enable, commandPath, provider, console, consoleFrom }
    package enum Console: String, Sendable { case write, read, off }

    /// Whether the admin port is explicitly enabled or disabled. If `nil`, ``isNamed`` decides.
    package var isEnabled: Bool?
    /// Whether the configuration file contains any key for the admin port.
    package var isNamed = false
    package var adminAddress: String?
    package var adminPort = 8080
    package var idleMilliseconds = HTTPLimits.idleTime.value * 1_000
    /// The URL path of the admin commands, without a trailing slash.
    package var commandPath = "/commands"
    package var unifiesPort = false
    package var forcesTLS = false
    package var needsCertificate = false
    package var backupPauseMilliseconds = 300_000
    package var allowsSnapshot = true
    package var allowsRestore = true
    package var hosts: String?
    package var console = Console.write
    package var isConsoleRemote = false

    package var exportsMetrics = false
    package var metricsAddress: String?
    package var metricsPort = 7000
    package var exportsProcess = true

    /// The ports that a running server has opened.
    package var opened: (admin: Int?, metrics: Int?)

    package init() {}

    package var demandsTLS: Bool { forcesTLS || needsCertificate }

    func showsConsole(to peer: SocketAddress?) -> Bool { isConsoleRemote || peer?.isLoopback == true }
}
