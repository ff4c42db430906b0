import Foundation
package import Testing

/// A program of this package that the build of the tests also makes.
///
/// As a trait, it fails each test at once if the program is missing. Such a test would otherwise wait for a process
/// that never starts.
package struct BuiltProgram: SuiteTrait, TestTrait, TestScoping {
    package static let conclave = BuiltProgram(named: "conclave")
    package static let simulate = BuiltProgram(named: "simulate")

    package let isRecursive = true
    package let path: String

    package init(named name: String) { path = Self.buildFolder.appending(path: name).path(percentEncoded: false) }

    package func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        guard FileManager.default.isExecutableFile(atPath: path) else {
            Issue.record(
                "this test runs \(path), which is missing; build it with `swift build`",
                sourceLocation: test.sourceLocation)
            return
        }
        try await function()
    }

    /// The folder that contains the tests' own image. `argv[0]` does not lead there on macOS, where a helper inside
    /// Xcode loads the tests as a bundle.
    private static var buildFolder: URL {
        #if canImport(Darwin)
        Bundle(for: OwnThread.self).bundleURL.deletingLastPathComponent()
        #else
        // dladdr(3) is no help here, because it reports `argv[0]` for the main program.
        URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
        #endif
    }
}

extension Trait where Self == BuiltProgram {
    /// The test starts this program, or runs code that does.
    package static func runs(_ program: BuiltProgram) -> BuiltProgram { program }
}
