import ConclaveCore
import ConclaveStorage

/// The configurations that a learner knows of: in force, announced and proposed. Without `reconfigEnabled` none
/// changes.
///
/// Each event returns why the learner must stop following its leader, or `nil` if it goes on.
struct LearnerMembership: Sendable {
    /// The limit on uncommitted reconfigurations. A correct leader has only one, but a few more are tolerated.
    private static let maximumProposed = 16

    private let myID: ServerID
    private let reconfigEnabled: Bool
    let role: EnsembleMember.Role
    let leader: ServerID
    private(set) var configuration: EnsembleConfiguration
    private(set) var announced: EnsembleConfiguration?
    private var proposed: [PendingConfiguration] = []

    init(_ configuration: EnsembleConfiguration, options: EnsembleOptions, role: EnsembleMember.Role, leader: ServerID)
    {
        (myID, reconfigEnabled) = (options.myID, options.reconfigEnabled)
        (self.configuration, self.role, self.leader) = (configuration, role, leader)
    }

    /// Handles the configuration text in NEWLEADER, which is the newest configuration that the leader has seen.
    mutating func announce(_ data: [UInt8]?, into actions: inout [LearnerAction]) -> String? {
        // An Apache leader without a configuration sends at most one byte.
        guard reconfigEnabled, let data, data.count > 1 else { return nil }
        do throws(EnsembleConfigurationError) {
            let announced = try EnsembleConfiguration(text: String(decoding: data, as: UTF8.self))
            guard announced.version > configuration.version else { return nil }
            self.announced = announced
            // If a later reconfiguration has been proposed, the announced one is already committed and must not replace
            // it as pending.
            let isInForce = proposed.contains { $0.configuration.version > announced.version }
            actions.append(isInForce ? .adopt(announced) : .announced(announced))
            return nil
        } catch {
            return "server \(leader) has a configuration that cannot be read: \(error)"
        }
    }

    /// Adopts the configuration that NEWLEADER announced, when UPTODATE arrives.
    mutating func adoptAnnounced(into actions: inout [LearnerAction]) -> String? {
        guard let next = announced.take() else { return nil }
        return adopt(next, successor: nil, &actions)
    }

    /// Records the configuration in a proposed reconfig transaction.
    mutating func propose(_ data: [UInt8]?, at zxid: Zxid, into actions: inout [LearnerAction]) -> String? {
        guard reconfigEnabled else { return nil }
        do throws(EnsembleConfigurationError) {
            let configuration = try EnsembleConfiguration(text: String(decoding: data ?? [], as: UTF8.self))
            guard proposed.count < Self.maximumProposed else {
                return "server \(leader) proposed \(proposed.count) configurations without committing one"
            }
            proposed.append(PendingConfiguration(configuration: configuration, zxid: zxid))
            actions.append(.announced(configuration))
            return nil
        } catch {
            return "server \(leader) proposed a configuration that cannot be read: \(error)"
        }
    }

    /// Handles the commit of any transaction. A proposed configuration takes effect if its commit designates a leader.
    mutating func commit(_ zxid: Zxid, successor: ServerID?, into actions: inout [LearnerAction]) -> String? {
        guard !proposed.isEmpty, proposed[0].zxid == zxid else { return nil }
        let change = proposed.removeFirst()
        return successor == nil ? nil : adopt(change.configuration, successor: successor, &actions)
    }

    /// Adopts a newer configuration. If that changes this server's role or leader, the learner stops, and then follows
    /// the designated successor or starts an election.
    private mutating func adopt(_ next: EnsembleConfiguration, successor: ServerID?, _ actions: inout [LearnerAction])
        -> String?
    {
        guard next.version > configuration.version else { return nil }
        let previous = exchange(&configuration, with: next)
        actions.append(.adopt(next))
        guard previous.with(version: next.version) != next else { return nil }
        // A server that the configuration does not list continues as a non-voting follower.
        let nextRole = next.member(myID)?.role ?? .participant
        if let successor, nextRole != role || successor != leader { actions.append(.designated(successor)) }
        guard nextRole == role else {
            return "the new configuration makes this server \(nextRole == .observer ? "an observer" : "a participant")"
        }
        if let successor { return successor == leader ? nil : "server \(successor) leads under the new configuration" }
        let hasMoved = previous.member(leader)?.addresses != next.member(leader)?.addresses
        if previous.isVoter(leader), next.isVoter(leader), !hasMoved { return nil }
        return "server \(leader) does not lead under the new configuration"
    }
}
