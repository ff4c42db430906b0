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
        /// A number; what is less than 0 counts as 0.
        case limit(Property<Root, Int>, unit: String)
        /// A number; 0 or less means that the server chooses.
        case optionalNumber(Property<Root, Int?>, unit: String)
        /// Milliseconds; -1 means that the server chooses, and no other number is less than 1.
        case bound(Property<Root, Int?>)
        /// KiB in the file, bytes in the configuration; 0 or less means off.
        case optionalKibibytes(Property<Root, Int64?>)
        case flag(Property<Root, Bool>)
        /// A number from 0 to 1.
        case share(Property<Root, Double>)
        /// One word sets the property, and nothing else does: neither `true` nor the word in capitals.
        case word(String, Property<Root, Bool>, sets: Bool)
        /// Needs more than one property or a form of its own.
        case special(Root.Special)
        /// Apache's, without an effect here; `nil` where a server of Apache of the same kind ignores it too. Nothing is
        /// said about `harmless` values.
        case ignored(because: String?, harmless: Set<String>)
    }

    /// How Apache's server reads a value, and with that what a wrong one does.
    enum Reading: Sendable {
        /// As a key of its file: what makes no sense keeps the server from starting.
        case file
        /// As a property of Java: the server starts whatever it is. Numbers can be hexadecimal; the default stands for
        /// what is no number, and whatever is not `true` is false.
        case property
    }

    let name: String
    let reading: Reading
    /// What it does to a server, or to one that stands alone if ``ensemble`` says something else.
    let effect: Effect<ServerConfiguration>
    /// What it does to a member of an ensemble, for keys that concern only those.
    let ensemble: Effect<EnsembleSettings>?
    /// For the manual: what counts without the key, and what the key does.
    let standard: String
    let meaning: String

    /// The key that a line of a file means. Every key may bear the prefix `zookeeper.` that Java's properties have.
    static func find(_ name: String) -> ConfigurationKey? {
        if let key = byName[name] { return key }
        if name.hasPrefix(prefix), let key = byName[String(name.dropFirst(prefix.count))] { return key }
        return families.first { name.hasPrefix($0.name) || name.hasPrefix(prefix + $0.name) }
    }

    /// A name without the prefix, unless that is a part of the key.
    static func plain(_ name: String) -> String { byName[name] == nil ? String(name.trimmingPrefix(prefix)) : name }

    /// The known key that looks most like an unknown one, if any does.
    static func suggestion(for name: String) -> String? {
        NearestName.suggestion(for: name, among: all.lazy.map(\.name))
    }

    /// What Java's properties bear that the file leaves out.
    static let prefix = "zookeeper."

    private static let byName = Dictionary(all.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    /// Keys that stand for all that begin with their name.
    private static let families = all.filter { $0.name.hasSuffix(".") }
}

/// Shapes of lines in the tables.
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

    /// A key that concerns only members of ensembles. It stands in many files of servers that stand alone, and harms
    /// nobody there.
    static func member(
        _ name: String, _ reading: Reading, _ effect: Effect<EnsembleSettings>,
        alone: Effect<ServerConfiguration> = .ignored(because: nil, harmless: []), _ standard: String, _ meaning: String
    ) -> ConfigurationKey {
        .init(name: name, reading: reading, effect: alone, ensemble: effect, standard: standard, meaning: meaning)
    }

    /// Values that say "off" or "nothing": whoever does not have what they switch off does what they say.
    static let off: Set<String> = ["false", "0", "-1", ""]

    /// Apache's keys, separated by blanks, that do nothing here.
    static func absent(_ names: String, _ reason: String, harmless: Set<String> = off) -> [ConfigurationKey] {
        names.split(whereSeparator: \.isWhitespace).map {
            .init(
                name: String($0), reading: .property, effect: .ignored(because: reason, harmless: harmless),
                ensemble: nil,
                standard: "", meaning: reason)
        }
    }

    /// Apache's keys for members of ensembles, separated by blanks, that do nothing here.
    static func absentInEnsembles(_ names: String, _ reason: String, harmless: Set<String> = off) -> [ConfigurationKey]
    {
        names.split(whereSeparator: \.isWhitespace).map {
            member(String($0), .property, .ignored(because: reason, harmless: harmless), "", reason)
        }
    }
}

/// What the keys of a file set.
protocol Configurable {
    /// Keys with a form of their own.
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
