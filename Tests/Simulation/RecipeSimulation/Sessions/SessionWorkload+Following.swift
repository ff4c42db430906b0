import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// The tasks that follow a recipe, or take part in it, for as long as the session lives.
extension SessionWorkload {
    func follow(_ place: Scenario.Place) async {
        _ = await judged {
            switch place.family {
            case .group:
                for try await change in Group(sessions, at: place.path).changes {
                    program.journal.pictures.append(
                        .init(
                            path: place.path, session: program.journal.follower, members: change.members,
                            seenAt: program.lastAnswer))
                }
            case .configuration where !place.isShared:
                for try await revision in SharedConfiguration<[UInt8]>(sessions, at: place.path).updates {
                    program.journal.sightings.append(
                        .init(path: place.path, session: program.journal.follower, revision: revision))
                }
            case .mirror:
                let cache = SubtreeCache(sessions, at: place.path)
                defer { withExtendedLifetime(cache) {} }
                for try await change in cache.changes {
                    program.journal.cacheEvents.append(
                        .init(
                            path: place.path, session: program.journal.follower, change: change,
                            seenAt: program.lastAnswer))
                }
            case .subtreeMirror: await MirrorWorkload(play: self, place: place).run()
            case .settingTrials: await TrialWorkload(play: self, place: place).serve()
            case .commands: await carryOut(place)
            case .services: await register(place)
            case .partition: await share(place)
            case .schedule: try await keepSchedule(place)
            case .agreement: try await participate(place)
            case .heartbeats: await HeartbeatWorkload(play: self, place: place).run()
            case .progress: try await ProgressWorkload(play: self, place: place).show()
            case .queue where scenario.situation == .scoped:
                await ScopeWorkload(play: self, place: place).consume(queue(at: place))
            default: break
            }
        }
    }

    /// Carries out the commands of a channel. It resumes after errors, like a service that is restarted.
    private func carryOut(_ place: Scenario.Place) async {
        let channel = CommandChannel(sessions, at: place.path)
        // A client that was killed comes back under its name.
        let name = "c\(program.journal.process)"
        while !isOver {
            _ = await judged {
                try await channel.run(as: name, startingAt: .oldest) { command in
                    program.journal.commands.append(
                        .init(
                            path: place.path, number: command.number,
                            isRepeated: command.isRepeated && program.planted != .takesRepetitionForNew))
                    await program.pause(program.chance { $0.below(20) })
                    let effect = CommandNodes(at: place.path).effects + "/\(name)-\(command.number)-"
                    return CommandOutcome(operations: [.create(effect, [], mode: .persistentSequential)])
                }
            }
            await program.rest()
        }
    }

    /// Whether nothing is left to do for this client in any channel.
    func hasCarriedOutAll() async -> Bool {
        for place in scenario.places where place.family == .commands {
            let nodes = CommandNodes(at: place.path)
            let commands = (try? await client.children(of: nodes.commands).names) ?? []
            guard let effects = try? await client.children(of: nodes.effects).names else { return false }
            let numbers = commands.compactMap { ContenderName($0)?.sequence }.filter {
                $0 <= ContenderName.lastSequence
            }
            let isDone = numbers.allSatisfy { number in
                effects.contains { $0.hasPrefix("c\(program.journal.process)-\(number)-") }
            }
            guard isDone else { return false }
        }
        return true
    }

    /// Registers an instance. If the registration is replaced, the client registers again, up to a few times.
    private func register(_ place: Scenario.Place) async {
        let services = Services<Int64>(sessions, at: RecipeHistory.parent(of: place.path))
        let id = "s\(program.chance { $0.index(below: place.limit) })"
        let instance = ServiceInstance<Int64>(
            service: RecipeHistory.name(of: place.path), id: id, address: "here", metadata: client.sessionID.rawValue)
        for _ in 0..<4 {
            guard let registration = await judged({ try await services.register(instance) }) else { return }
            program.journal.registrations[registration.path] = program.journal.follower
            _ = try? await registration.ended()
            program.journal.registrations[registration.path] = nil
            guard await program.pause(program.chance { $0.between(10...500) }) else { return }
        }
    }

    /// Takes part in the division of work; shares are held like locks.
    private func share(_ place: Scenario.Place) async {
        let partitioner = Partitioner(
            sessions, at: place.path, member: "m\(client.sessionID.rawValue)", shares: PartitionNodes.shares,
            settle: .milliseconds(10))
        while !isOver {
            _ = await judged {
                try await partitioner.run { share in
                    await keep(share.grant.hold, place, resources: [share.name]) { _ in }
                }
            }
            await program.rest()
        }
    }
}

/// The nodes of a channel of commands.
struct CommandNodes {
    let commands: String
    let clients: String
    /// The node on which commands have their effect. It gets one child for each client and command.
    let effects: String

    init(at path: String) {
        commands = path + "/commands"
        clients = path + "/clients"
        effects = path + "/effects"
    }
}

/// The nodes of work that is partitioned.
struct PartitionNodes {
    let members: String
    let assigner: String
    let assignment: String

    init(at path: String) {
        members = path + "/members"
        assigner = path + "/assigner"
        assignment = path + "/assignment"
    }

    /// There are more shares than members, so that each member has at least one.
    static let shares = (0..<7).map { "p\($0)" }
}
