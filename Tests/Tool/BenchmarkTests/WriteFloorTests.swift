import BenchmarkKit
import Foundation
import Testing

@Suite("The least that a write costs")
struct WriteFloorTests {
    @Test("The minimal program completes writes, ends its threads and leaves no file", arguments: [1, 3])
    func writes(servers: Int) throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "conclave-floor-\(UUID())").path
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        #expect(try WriteFloor.rate(servers: servers, seconds: 0.01, in: folder) > 0)
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == [])
    }

    @Test("A folder that does not exist is an error")
    func missingFolder() {
        #expect(throws: LoadError.self) { try WriteFloor.rate(servers: 3, seconds: 0.01, in: "/missing/folder") }
    }
}
