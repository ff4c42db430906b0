// swift-configuration: a ConfigurationSet as a provider, with live updates.
import Configuration
import Recipes
import ServiceLifecycle
import Synchronization

/// The key `http.port` is that of the set. Text and bytes are read as they are, everything else as JSON.
///
/// It follows the set while it runs as a service, and keeps the last version during an outage. No value counts as secret.
public nonisolated final class ConfigurationSetProvider: ConfigProvider, Service {
    private struct Version: ConfigSnapshot {
        let providerName = "ConfigurationSet"
        let values: ConfigurationSnapshot?

        func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
            let name = key.components.joined(separator: ".")
            func read<Value: Codable & Sendable>(_ wrap: (Value) -> ConfigContent) throws -> LookupResult {
                let value = try values?.value(of: name, as: Value.self)
                return LookupResult(encodedKey: name, value: value.map { ConfigValue(wrap($0), isSecret: false) })
            }
            return switch type {
            case .string: try read(ConfigContent.string)
            case .int: try read(ConfigContent.int)
            case .double: try read(ConfigContent.double)
            case .bool: try read(ConfigContent.bool)
            case .bytes: try read(ConfigContent.bytes)
            case .stringArray: try read(ConfigContent.stringArray)
            case .intArray: try read(ConfigContent.intArray)
            case .doubleArray: try read(ConfigContent.doubleArray)
            case .boolArray: try read(ConfigContent.boolArray)
            case .byteChunkArray: try read(ConfigContent.byteChunkArray)
            }
        }
    }

    /// Consumes the updates of a watch.
    public typealias Handler<Element: Sendable, Return: ~Copyable> =
        nonisolated(nonsending) (ConfigUpdatesAsyncSequence<Element, Never>) async throws -> Return

    /// Is told the version before, if there is one for it, and the new one.
    private typealias Watcher = @Sendable (Version?, Version) -> Void

    private let set: ConfigurationSet
    private let state: Mutex<(version: Version, watchers: [Int: Watcher], lastWatcher: Int)>

    /// Waits for the current version, so that nothing starts with its defaults by mistake.
    public init(_ set: ConfigurationSet) async throws {
        self.set = set
        state = Mutex((Version(values: try await set.current()), [:], 0))
    }

    /// Follows the set until a graceful shutdown.
    public func run() async throws {
        try await cancelWhenGracefulShutdown { [self] in
            for try await values in set.updates {
                let new = Version(values: values)
                let (old, watchers) = state.withLock { (exchange(&$0.version, with: new), $0.watchers) }
                for tell in watchers.values where old.values?.zxid != values.zxid { tell(old, new) }
            }
        }
    }

    /// The name in diagnostics.
    public var providerName: String { snapshot().providerName }

    /// Returns the last version that has arrived.
    public func snapshot() -> any ConfigSnapshot { state.withLock { $0.version } }

    /// Returns a value of the last version, without a request.
    public func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
        try snapshot().value(forKey: key, type: type)
    }

    /// Reads the latest value from the servers.
    public func fetchValue(forKey key: AbsoluteConfigKey, type: ConfigType) async throws -> LookupResult {
        try await Version(values: set.current(consistency: .latest)).value(forKey: key, type: type)
    }

    /// Reports the value of a key, and then each change of it.
    public nonisolated(nonsending) func watchValue<Return: ~Copyable>(
        forKey key: AbsoluteConfigKey, type: ConfigType,
        updatesHandler: Handler<Result<LookupResult, any Error>, Return>
    ) async throws -> Return {
        try await watch(updatesHandler) { old, new in
            let result = Result { try new.value(forKey: key, type: type) }
            guard let before = try? old?.value(forKey: key, type: type) else { return result }
            return before == (try? result.get()) ? nil : result
        }
    }

    /// Reports the current version, and then each new one.
    public nonisolated(nonsending) func watchSnapshot<Return: ~Copyable>(
        updatesHandler: Handler<any ConfigSnapshot, Return>
    ) async throws -> Return {
        try await watch(updatesHandler) { _, new in new }
    }

    /// - Parameter change: `nil` if there is nothing new to tell.
    nonisolated(nonsending) private func watch<Element: Sendable, Return: ~Copyable>(
        _ handler: Handler<Element, Return>,
        change: @escaping @Sendable (Version?, Version) -> Element?
    ) async throws -> Return {
        let (stream, continuation) = AsyncStream<Element>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let watcher: Watcher = { if let element = change($0, $1) { continuation.yield(element) } }
        let number = state.withLock { state in
            watcher(nil, state.version)
            state.lastWatcher += 1
            state.watchers[state.lastWatcher] = watcher
            return state.lastWatcher
        }
        defer { state.withLock { $0.watchers[number] = nil } }
        return try await handler(.init(stream))
    }
}
