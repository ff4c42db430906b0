import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore

/// A key of the configuration file: what it does, how its value is read, and what the manual says about it.
struct ConfigurationKey: Sendable {
    typealias Property<Root, Value> = any WritableKeyPath<Root, Value> & Sendable

    enum Effect<Root: Configurable>: Sendable {
        case text(Property<Root, String>)
        case optionalText(Property<Root, String?>)
        case number(Property<Root, Int>, ClosedRange<Int>, unit: String)
        /// A number. Negative values are treated as 0.
        case limit(Property<Root, Int>, unit: String)
        /// A number; 0 or less means that the server chooses.
        case optionalNumber(Property<Root, Int?>, unit: String)
        /// A time in milliseconds. -1 selects the default, and other values are raised to at least 1.
        case bound(Property<Root, Int?>)
        /// KiB in the file, bytes in the configuration; 0 or less means off.
        case optionalKibibytes(Property<Root, Int64?>)
        case flag(Property<Root, Bool>)
        /// A number from 0 to 1.
        case share(Property<Root, Double>)
        /// A flag that takes the value `sets` only for this exact word. `true` and other capitalisations do not match.
        case word(String, Property<Root, Bool>, sets: Bool)
        /// A key that needs custom parsing or sets several properties.
        case special(Root.Special)
        /// An Apache key that has no effect and causes a warning, unless its value is in `harmless`. A `nil` reason
        /// suppresses the warning, for keys that Apache's server also ignores in the same mode.
        case ignored(because: String?, harmless: Set<String>)
    }

    /// How Apache's server reads a key, which determines what an invalid value does.
    enum Reading: Sendable {
        /// A `zoo.cfg` key. An invalid value stops the server from starting.
        case file
        /// A Java system property, which is parsed leniently. Numbers may be hexadecimal, an invalid number selects the
        /// default, and any flag value other than `true` is false. Keys with a ``Protection`` are parsed strictly.
        case property
    }

    let name: String
    let reading: Reading
    /// The key's effect. If ``ensemble`` is set, this applies only to a standalone server.
    let effect: Effect<ServerConfiguration>
    /// The key's effect on an ensemble member, or `nil` if the key is not specific to ensembles.
    let ensemble: Effect<EnsembleSettings>?
    /// The default value and, below it, the description of the key, as the manual prints them.
    let standard: String
    let meaning: String
    /// The protection that the key gives, or `nil` if ignoring the key cannot leave a server less protected.
    var protection: Protection?

    /// Looks up a key by name. The name may have the prefix `zookeeper.` that Java system properties use.
    static func find(_ name: String) -> ConfigurationKey? {
        if let key = byName[name] { return key }
        if name.hasPrefix(prefix), let key = byName[String(name.dropFirst(prefix.count))] { return key }
        return families.first { name.hasPrefix($0.name) || name.hasPrefix(prefix + $0.name) }
    }

    /// Removes the prefix `zookeeper.` from a name, unless the prefix is part of the key itself.
    static func plain(_ name: String) -> String { byName[name] == nil ? String(name.trimmingPrefix(prefix)) : name }

    /// The known key that looks most like an unknown one, if any does.
    static func suggestion(for name: String) -> String? {
        NearestName.suggestion(for: name, among: all.lazy.map(\.name))
    }

    /// The prefix that turns a file key into the name of a Java system property.
    static let prefix = "zookeeper."

    private static let byName = Dictionary(all.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    /// The entries whose names end in a dot and match every key with that prefix.
    private static let families = all.filter { $0.name.hasSuffix(".") }
}

/// Shorthand constructors for the key tables.
extension ConfigurationKey {
    static func file(
        _ name: String, _ effect: Effect<ServerConfiguration>, _ standard: String, _ meaning: String
    ) -> ConfigurationKey {
        .init(name: name, reading: .file, effect: effect, ensemble: nil, standard: standard, meaning: meaning)
    }

    static func property(
        _ name: String, _ effect: Effect<ServerConfiguration>, _ standard: String, _ meaning: String
    ) -> ConfigurationKey {
        .init(name: name, reading: .property, effect: effect, ensemble: nil, standard: standard, meaning: meaning)
    }

    /// Declares a key that applies only to ensemble members. By default a standalone server ignores it without a
    /// warning, because many standalone configurations contain such keys.
    static func member(
        _ name: String, _ reading: Reading, _ effect: Effect<EnsembleSettings>,
        alone: Effect<ServerConfiguration> = .ignored(because: nil, harmless: []), _ standard: String, _ meaning: String
    ) -> ConfigurationKey {
        .init(name: name, reading: reading, effect: alone, ensemble: effect, standard: standard, meaning: meaning)
    }

    /// Values that disable a feature. They need no warning, because an unsupported feature is already disabled.
    static let off: Set<String> = ["false", "0", "-1", ""]

    /// Declares Apache keys that have no effect. `names` is separated by whitespace.
    static func absent(_ names: String, _ reason: String, harmless: Set<String> = off) -> [ConfigurationKey] {
        names.split(whereSeparator: \.isWhitespace).map {
            .init(
                name: String($0), reading: .property, effect: .ignored(because: reason, harmless: harmless),
                ensemble: nil,
                standard: "", meaning: reason)
        }
    }

    /// Declares Apache keys for ensemble members that have no effect. `names` is separated by whitespace.
    static func absentInEnsembles(_ names: String, _ reason: String, harmless: Set<String> = off) -> [ConfigurationKey]
    {
        names.split(whereSeparator: \.isWhitespace).map {
            member(String($0), .property, .ignored(because: reason, harmless: harmless), "", reason)
        }
    }
}

/// A settings type whose properties are set by configuration keys.
protocol Configurable {
    /// Identifies the keys that need custom parsing.
    associatedtype Special: Sendable
}

extension ServerConfiguration: Configurable {
    enum Special: Sendable {
        case clientAddress, preallocation, purgeInterval, retainedSnapshots, snapshotEvery, slowSync, words, superDigest
        case digestAlgorithm, neverUsedContainers
        case electionAlgorithm, standaloneEnabled, dynamicFile
        case security(SecuritySettings.Special)
        case http(HTTPSettings.Special)
    }
}

extension EnsembleSettings: Configurable {
    enum Special: Sendable { case peerType, committedLogCount, snapshotSizeFactor, refuseUnlisted }
}
