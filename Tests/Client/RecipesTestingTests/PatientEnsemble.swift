import ConclaveClient
import RecipesTesting
import TestFixtures

extension ZooKeeperClient.Options {
    /// The longest session that a test ensemble grants. With its default of five seconds, a client can lose its
    /// connection if the machine freezes for two seconds.
    static let patient = Self(sessionTimeout: .seconds(60))
}

/// Runs a body with three servers that keep their leader when the machine freezes for two seconds.
func withPatientEnsemble(_ body: (TestEnsemble) async throws -> Void) async throws {
    try await TestEnsemble.start { $0.tolerateFreezes() }.runAndStop(body)
}
