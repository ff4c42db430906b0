import BenchmarkKit

/// Cases in which a server is killed or hangs while clients write.
extension BenchCase {
    static var failures: [BenchCase] { gaps + ownClients }

    private static var gaps: [BenchCase] {
        [
            ("leader-killed", "longest pause in writes when the leader is killed", true),
            ("leader-stopped", "longest pause in writes when the leader hangs (SIGSTOP)", false),
            ("follower-killed", "longest pause in writes when a follower is killed and restarted", false),
        ].map { name, text, isQuick in
            BenchCase(
                name: name, section: .failures, text: text, unit: "ms", moreIsBetter: false, isQuick: isQuick,
                needsOwnServers: true
            ) { target in
                try await Availability(target, name).run()
            }
        }
    }

    private static var ownClients: [BenchCase] {
        StrandedClients.Role.allCases.map { role in
            BenchCase(
                name: "\(role.rawValue)-stopped-own", section: .failures,
                text: "time until the clients of a hung \(role.rawValue) can write again",
                unit: "ms", moreIsBetter: false, isQuick: false, needsOwnServers: true
            ) { target in
                try await StrandedClients(target, of: role).run()
            }
        }
    }
}
