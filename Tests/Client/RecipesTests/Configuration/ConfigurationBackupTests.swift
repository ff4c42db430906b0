import ConclaveClient
import ConclaveCore
import Foundation
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Backup files of configurations", .virtual)
struct ConfigurationBackupTests {
    typealias Limits = SharedConfigurationTests.Limits

    @Test("A configuration starts from its backup file until a newer revision arrives, and reports an unusable file")
    func backup() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let file = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
            defer { try? FileManager.default.removeItem(atPath: file) }
            let options = ConfigurationOptions<Limits>(backupFile: file)
            let first = SharedConfiguration<Limits>(client, at: live.path, options: options)
            #expect(first.lastKnownGood == nil && first.backupProblem == nil)
            for rate in 0..<10 { try await first.publish(Limits(rate: rate)) }
            await first.waitUntilBackedUp()
            #expect(first.backupProblem == nil)
            // Another path stands for another ensemble, whose transactions have smaller numbers.
            let again = SharedConfiguration<Limits>(client, at: live.path + "-other", options: options)
            let known = try #require(again.lastKnownGood)
            #expect(known.value.rate == 9 && known.version == 9 && known.isFromBackup)
            try await again.publish(Limits(rate: 100))
            #expect(again.lastKnownGood?.value.rate == 100)
            #expect(again.lastKnownGood?.isFromBackup == false)
            await again.waitUntilBackedUp()
            try await client.deleteSubtree(live.path + "-other")
            try Data("conclave-configuration 1 0 0 0 5 1\nwrong".utf8).write(to: URL(filePath: file))
            let damaged = SharedConfiguration<Limits>(client, at: live.path, options: options)
            #expect(damaged.lastKnownGood == nil)
            #expect(damaged.backupProblem == "\(file): incomplete or corrupt backup")
            let nowhere = SharedConfiguration<Limits>(
                client, at: live.path, options: .init(backupFile: "/nonexistent-\(UUID().uuidString)/file"))
            try await nowhere.publish(Limits(rate: 3))
            await nowhere.waitUntilBackedUp()
            #expect(nowhere.backupProblem != nil)
        }
    }

    @Test("A backup survives a round trip, and is rejected if it is truncated or its content is corrupt")
    func backupBytes() {
        let content = ConfigurationBackup.Content(
            version: -3, zxid: Zxid(rawValue: .max), writtenMilliseconds: 5, bytes: Array("a\nb".utf8))
        let bytes = ConfigurationBackup.encode(content)
        #expect(ConfigurationBackup.decode(bytes) == content)
        for length in 0..<bytes.count { #expect(ConfigurationBackup.decode(Array(bytes[..<length])) == nil) }
        for place in (bytes.count - 3)..<bytes.count {
            var damaged = bytes
            damaged[place] ^= 1
            #expect(ConfigurationBackup.decode(damaged) == nil)
        }
    }
}
