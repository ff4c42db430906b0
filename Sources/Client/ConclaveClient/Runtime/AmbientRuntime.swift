import ConclaveCore

/// Chooses the runtime of the sessions that are opened through the public API, which has no parameter for it.
package struct AmbientRuntime: Sendable {
    /// Replaces the system's runtime within a task. Only this package's tests set it, to run on virtual time.
    @TaskLocal package static var replacement: AmbientRuntime?

    /// Returns the runtime for one new session.
    let make: @Sendable () -> any ClientRuntime

    package init(_ make: @escaping @Sendable () -> any ClientRuntime) { self.make = make }

    static func current() throws(ZooKeeperError) -> AmbientRuntime {
        if let replacement { return replacement }
        let loop = try ClientLoop.shared()
        return AmbientRuntime { SystemRuntime(loop: loop) }
    }

    /// The source of randomness for values that belong to no session.
    package static var random: any RandomNumberGenerator {
        if let replacement { RuntimeRandom(replacement.make()) } else { SystemRandomNumberGenerator() }
    }

    /// The executor for tasks that belong to no session, or `nil` for Swift's default executor.
    package static var executor: (any TaskExecutor)? { replacement?.make().executor }
}
