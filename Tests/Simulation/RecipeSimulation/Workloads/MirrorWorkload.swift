import ConclaveClient
import ConclaveCore
import ConclaveMirror
import ConclaveSimulator

/// Every client runs a mirror of the same two subtrees into the same copy, and changes the source meanwhile.
struct MirrorWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    private var program: Program { play.program }
    /// The roots of the mirrored subtrees. The first is never deleted. The second is deleted and created again, once
    /// the mirror's node exists.
    private var roots: [String] { [place.path + "/a", place.path + "/b"] }
    private var writer: String { place.mirrorOutput + "/writer" }

    /// Changes the source, or deposes the mirror on duty without telling it.
    func change() async {
        let root = program.chance { roots[$0.index(below: roots.count)] }
        let path = (0..<program.chance { $0.below(3) }).reduce(root) { path, _ in
            path + "/n\(program.chance { $0.below(2) })"
        }
        let (client, value) = (play.client, Array("\(program.moment())".utf8))
        _ = await play.judged {
            switch program.chance({ $0.below(20) }) {
            case 0..<6: try await client.create(path, value)
            case 6..<8: try await client.create(path + "/brief", value, mode: .ephemeral)
            case 8..<11: try await client.setData(at: path, to: value)
            case 11..<15: try await client.transaction([.setData(roots[0], value), .setData(path, value)])
            // Depose the mirror in only half of the runs, because a mirror that is deposed often rereads everything and
            // hardly needs its events.
            case 15 where place.limit > 2: try await client.delete(writer)
            default:
                guard path != roots[0], try await client.exists(place.mirrorOutput) != nil else { return }
                try await client.deleteSubtree(path)
            }
        }
    }

    /// Mirrors until the session or the run ends. In the healed cluster every client must complete a round.
    func run() async {
        await program.busy {
            for root in roots { await retry { _ = try await play.client.ensurePath(root) } }
            await play.untilTheEnd {
                var mirror = makeMirror()
                do {
                    try await mirror.follow {
                        if case .failure = $0 { program.journal.count("mirror rounds interrupted") }
                    }
                } catch {
                    judge(error)
                }
            }
            guard program.isFinishing else { return }
            var mirror = makeMirror()
            await retry {
                while try await mirror.round() == nil { try await program.runtime.sleep(for: .milliseconds(200)) }
            }
            await retry { if try await play.client.exists(writer) != nil { try await play.client.delete(writer) } }
        }
    }

    private func makeMirror() -> SubtreeMirror {
        var settings = MirrorSettings(
            into: place.mirrorOutput, roots: roots.map { NodePath($0) }, access: MirrorAccess(hasIdentity: false))
        settings.compareEvery = .milliseconds(program.chance { $0.magnitude(500...60_000) })
        return SubtreeMirror(from: play.sessions, to: play.sessions, settings) { _ in }
    }

    private func retry(_ work: () async throws -> Void) async {
        while !play.isOver {
            do { return try await work() } catch { judge(error) }
            await program.rest()
        }
    }

    /// Fails the run if the mirror refuses or stops, because this workload does nothing that the mirror should refuse.
    private func judge(_ error: any Error) {
        let isExpected = (error as? SubtreeMirror.Interruption).map {
            $0.isTransient || $0.cause.isCancellation || $0.cause.code == .closed
        }
        guard error is MirrorRefusal || isExpected == false, !program.process.isDead, program.planted == nil else {
            return program.judge(error)
        }
        program.process.tell { $0.fail("mirror: no fault ends it", "\(error)") }
    }
}
