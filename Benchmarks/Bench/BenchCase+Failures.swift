import BenchmarkKit

/// Servers that end or stand still while clients write.
extension BenchCase {
    static var failures: [BenchCase] { gaps + ownClients }

    private static var gaps: [BenchCase] {
        [
            ("leader-killed", "SIGKILL of the leader: the longest gap between acknowledged writes", true),
            ("leader-stopped", "SIGSTOP of the leader: the longest gap", false),
            ("follower-killed", "SIGKILL of a follower, and its return: the longest gap", false),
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
                text: "SIGSTOP of the \(role.rawValue): until its own clients have their next write acknowledged",
                unit: "ms", moreIsBetter: false, isQuick: false, needsOwnServers: true
            ) { target in
                try await StrandedClients(target, of: role).run()
            }
        }
    }
}
