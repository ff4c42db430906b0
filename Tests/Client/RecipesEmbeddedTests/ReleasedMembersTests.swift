import Foundation
import RecipesEmbedded
import TestLanes
import Testing

/// The data directories that the example `embedded-service` of a release has written, in `Vectors/releases`.
@Suite("Embedded members of earlier releases", .live)
struct ReleasedMembersTests {
    /// Gives the replicas copies of the stored directories.
    ///
    /// - Parameter movesPorts: whether the stored member lists get the replicas' ports in place of the example's.
    private func copyDirectories(of release: String, to replicas: Replicas, movesPorts: Bool) throws {
        let stored = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../Vectors/releases/\(release)/embedded").standardized.path
        let ports = try replicas.members.map { try #require(Int($0.split(separator: ":")[1])) }
        for index in ports.indices {
            try copyFolder("\(stored)/\(index + 1)", to: replicas.directory(index))
            guard movesPorts else { continue }
            let file = replicas.directory(index) + "/conclave.servers"
            // The example's members have the three ports from 7110, 7120 and 7130.
            let list = try String(contentsOfFile: file, encoding: .utf8).replacing(/:71([1-3])([0-2])/) { match in
                ":\(ports[(Int(match.1) ?? 1) - 1] + (Int(match.2) ?? 0))"
            }
            try list.write(toFile: file, atomically: false, encoding: .utf8)
        }
    }

    @Test(
        "Two members resume an ensemble from an earlier release's data, and the third member joins them",
        arguments: ["a745ac62", "3fe1dd86", "647d2a03", "bb47b5ed", "a254101d", "fcf2c8ad"])
    func resume(release: String) async throws {
        try await Replicas.run { replicas in
            try copyDirectories(of: release, to: replicas, movesPorts: true)
            // Members without data would wait for the third one.
            let client = try await replicas.start(0)
            try await replicas.start(1)
            try await replicas.untilReady()
            let names = try await client.session.children(of: "/").names
            #expect(names.contains("billing"))
            try await replicas.start(2)
            try await replicas.untilReady()
        }
    }

    @Test("A member started on an earlier release's data with a different member list keeps its stored list and id")
    func otherMembers() async throws {
        try await Replicas.run { replicas in
            try copyDirectories(of: "a745ac62", to: replicas, movesPorts: false)
            let file = replicas.directory(2) + "/conclave.servers"
            // The stored entries differ from the desired ones, and avoid the example's fixed ports.
            let list = zip(1..., replicas.members).map { id, entry in
                let port = Int(entry.split(separator: ":")[1]) ?? 0
                return "server.\(id)=localhost:\(port + 1):\(port + 2):participant;localhost:\(port)\n"
            }.joined()
            try (list + "version=0").write(toFile: file, atomically: false, encoding: .utf8)
            replicas.members[2] = try replicas.newEntry()
            try await replicas.start(2)
            let expected = "#self=3 \(replicas.members[2])\n\(list)version=0"
            #expect(try String(contentsOfFile: file, encoding: .utf8) == expected)
        }
    }
}
