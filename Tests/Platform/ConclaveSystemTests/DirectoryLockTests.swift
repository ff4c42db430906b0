#if os(Linux)
import ConclaveSystem
import Foundation
import Testing

@Suite struct DirectoryLockTests {
    @Test("A released directory lock can be taken again while a duplicate of its descriptor is still open")
    func sharedDescriptor() throws {
        let directory = try ConclaveSystem.TemporaryDirectory(prefix: "conclave")
        defer { directory.remove() }
        let suffix = URL(filePath: directory.path).lastPathComponent + "/" + DirectoryLock.fileName
        let copy = try withExtendedLifetime(DirectoryLock(directory.path)) {
            let name = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").first { name in
                // Other tests close their descriptors meanwhile.
                let target = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/" + name)
                return target?.hasSuffix(suffix) == true
            }
            return fcntl(name.flatMap { Int32($0) } ?? -1, F_DUPFD_CLOEXEC, 0)
        }
        try #require(copy >= 0)
        defer { close(copy) }
        #expect(throws: Never.self) { _ = try DirectoryLock(directory.path) }
    }
}
#endif
