import ConclaveAdmin
import ConclaveCore

/// The keys of the admin port, the console and the port for Prometheus.
extension ConfigurationKey {
    static let httpSections: [(title: String, keys: [ConfigurationKey])] = [
        ("Admin port and console", admin + console), ("Prometheus", prometheus),
    ]

    fileprivate static let admin: [ConfigurationKey] = [
        .property(
            "admin.enableServer", .special(.http(.enable)), "`true` if another `admin.` key is set",
            "open the admin port. Apache's default is `true`; see [Console and admin port](../operations/AdminPort.md)"
        )
        .protects(.off, otherwise: "the admin port may be open"),
        .property(
            "admin.serverAddress", .optionalText(\.http.adminAddress), "`127.0.0.1`",
            "the address on which the port listens. Apache's default is `0.0.0.0`"),
        .property(
            "admin.serverPort", .number(\.http.adminPort, 0...65_535, unit: "a port"), "8080",
            "the port number; 0 picks a free port"),
        .property(
            "admin.idleTimeout", .number(\.http.idleMilliseconds, 1...int32, unit: "milliseconds"), "30000 ms",
            "the idle timeout of an HTTP connection"),
        .property("admin.commandURL", .special(.http(.commandPath)), "`/commands`", "the path of the commands"),
        .property(
            "admin.portUnification", .flag(\.http.unifiesPort), "`false`",
            "accept HTTPS too, with the stores of `ssl.quorum`"
        )
        .protects(.on, otherwise: "the admin port does not accept HTTPS"),
        .property("admin.forceHttps", .flag(\.http.forcesTLS), "`false`", "accept only HTTPS")
            .protects(.on, otherwise: "the admin port takes plain HTTP"),
        .property(
            "admin.needClientAuth", .flag(\.http.needsCertificate), "`false`",
            "accept only HTTPS with a client certificate"
        )
        .protects(.on, otherwise: "the admin port needs no certificate"),
        .property(
            "admin.snapshot.enabled", .flag(\.http.allowsSnapshot), "`true`",
            "the super user may fetch snapshots and take backups"
        )
        .protects(.off, otherwise: "the admin port hands out snapshots"),
        .property(
            "admin.restore.enabled", .flag(\.http.allowsRestore), "`true`", "the super user may restore a snapshot"
        )
        .protects(.off, otherwise: "the admin port restores snapshots"),
        .property(
            "admin.rateLimiterIntervalInMS", .limit(\.http.backupPauseMilliseconds, unit: "milliseconds"), "300000 ms",
            "the minimum time between two snapshots, and between two restores"),
    ]

    private static let console: [ConfigurationKey] = [
        .file(
            "conclave.console", .special(.http(.console)), "`write`",
            "`write`: a signed-in user may change what the ACLs allow; `read`: read-only; `off`: no console"
        )
        .protects(.word(protecting: ["read", "off"], others: ["write"]), otherwise: "the console can change nodes"),
        .file(
            "conclave.consoleFrom", .special(.http(.consoleFrom)), "`loopback`",
            "`any` shows the console to other machines too"),
        .file(
            "conclave.httpHosts", .optionalText(\.http.hosts), "none",
            "additional host names under which browsers reach this server, separated by commas"),
    ]

    private static let prometheus: [ConfigurationKey] = [
        .property(
            "metricsProvider.className", .special(.http(.provider)), "none",
            "`\(prometheusProvider)` opens a port with `/metrics`; see [Monitoring](../operations/Monitoring.md)"),
        .property(
            "metricsProvider.httpHost", .optionalText(\.http.metricsAddress), "`127.0.0.1`",
            "the address on which the port listens. Apache's default is `0.0.0.0`"),
        .property(
            "metricsProvider.httpPort", .number(\.http.metricsPort, 0...65_535, unit: "a port"), "7000",
            "the port number; 0 picks a free port"),
        .property(
            "metricsProvider.exportJvmInfo", .flag(\.http.exportsProcess), "`true`",
            "publish the metrics that begin with `process_`"),
    ]

    fileprivate static let prometheusProvider = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
}

extension ConfigurationParser {
    mutating func apply(_ special: HTTPSettings.Special, _ setting: Setting) throws(ZooKeeperError) {
        switch special {
        case .enable: configuration.http.isEnabled = try reader.flag(setting)
        case .commandPath:
            let path = setting.value.split(separator: "/").map { "/" + $0 }.joined()
            guard path.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "/-_.~".contains($0)) }),
                !(path + "/").hasPrefix(ConsolePage.path + "/"), path != "/metrics"
            else {
                return reader.warnOfDefault(setting, "must be a plain path other than /console and /metrics")
            }
            configuration.http.commandPath = path
        case .provider:
            configuration.http.exportsMetrics = setting.value == ConfigurationKey.prometheusProvider
            guard !configuration.http.exportsMetrics, !setting.value.isEmpty,
                setting.value != "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider"
            else { return }
            reader.warnOfDefault(setting, "must be \(ConfigurationKey.prometheusProvider)")
        case .console:
            guard let mode = HTTPSettings.Console(rawValue: setting.value) else {
                throw reader.bad(setting.entry, "must be write, read or off")
            }
            configuration.http.console = mode
        case .consoleFrom:
            guard ["any", "loopback"].contains(setting.value) else {
                throw reader.bad(setting.entry, "must be any or loopback")
            }
            configuration.http.isConsoleRemote = setting.value == "any"
        }
    }

    mutating func finishHTTP() {
        let isNamed = ConfigurationKey.admin.contains { isSet($0.name) }
        configuration.http.isNamed = isNamed
        let key = "metricsProvider.httpPort"
        if isSet(key), !configuration.http.exportsMetrics {
            let needed = "metricsProvider.className=\(ConfigurationKey.prometheusProvider)"
            reader.warn(origin(of: key), "\(key) has no effect: it applies only with \(needed)")
        }
    }
}
