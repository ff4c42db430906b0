import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Testing

@testable import Recipes

@Suite("Version names and history writes of a configuration")
struct RevisionWriteTests {
    @Test("Version node names sort in version order, even after the version wraps past Int32.max")
    func versionNames() {
        let versions: [Int32] = [0, 1, 9, 10, .max, .min, -1]
        let names = versions.map { VersionName($0).text }
        #expect(names == names.sorted())
        #expect(names.map { VersionName($0)?.version } == versions)
        for name in ["", "1", "00000000001", "x000000001", "9999999999"] { #expect(VersionName(name) == nil) }
    }

    private static func write(over version: Int32, _ entries: [Int32], keeping limit: Int) -> [WriteOperation] {
        let step = WriteOperation.setData("/v", [7], version: version)
        return RevisionWrite(
            [7], as: version &+ 1, of: "/v", after: step, entries: entries.map { VersionName($0) }, limit: limit
        ).operations
    }

    @Test("A publish deletes the oldest history entries beyond the limit, and replaces a stray entry of its version")
    func history() {
        func entry(_ version: Int32) -> String { "/v/history/" + VersionName(version).text }
        #expect(
            Self.write(over: 8, [5, 6, 7, 8], keeping: 3) == [
                .setData("/v", [7], version: 8), .delete(entry(5)), .delete(entry(6)), .create(entry(9), [7]),
            ])
        #expect(
            Self.write(over: 3, [3, 4], keeping: 10) == [
                .setData("/v", [7], version: 3), .delete(entry(4)), .create(entry(4), [7]),
            ])
        // The version wraps, and its sign says nothing about its age.
        #expect(
            Self.write(over: .min, [.max, .min], keeping: 2) == [
                .setData("/v", [7], version: .min), .delete(entry(.max)), .create(entry(.min + 1), [7]),
            ])
    }
}
