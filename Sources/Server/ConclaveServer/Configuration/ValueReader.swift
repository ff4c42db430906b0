import ConclaveCore

/// Parses the values of one configuration file and collects warnings for the operator.
struct ValueReader {
    typealias Entry = ConfigurationEntry
    typealias Origin = ConfigurationEntry.Origin

    /// The name of the file, for messages.
    let file: String
    /// The warnings so far, each starting with its file and line.
    private(set) var warnings: [String] = []
    /// The protections that were asked for and have no effect, each with the error that stops the start.
    private var lostProtections: [(key: ConfigurationKey, error: ZooKeeperError)] = []

    init(file: String) { self.file = file }

    /// Applies a setting to `root`. If the key needs custom parsing, returns its case for the caller to handle.
    mutating func apply<Root: Configurable>(
        _ effect: ConfigurationKey.Effect<Root>, of setting: Setting, to root: inout Root
    ) throws(ZooKeeperError) -> Root.Special? {
        if setting.key.protection?.request == .on, Bool(setting.value.lowercased()) == nil {
            let rule = "must be true or false, without quotes and without a trailing comment"
            noteIneffective(setting.entry, meaning: setting.key, because: "\(setting.name) \(rule)")
        }
        switch effect {
        case .text(let property):
            guard !setting.value.isEmpty else { throw bad(setting.entry, "must not be empty") }
            root[keyPath: property] = setting.value
        case .optionalText(let property):
            root[keyPath: property] = setting.value.isEmpty ? nil : setting.value
        case .number(let property, let range, let unit):
            if let value = try number(setting, in: range, unit: unit) { root[keyPath: property] = value }
        case .limit(let property, let unit):
            let value = try number(setting, in: Self.anyInt32, unit: unit)
            if let value { root[keyPath: property] = max(0, value) }
        case .optionalNumber(let property, let unit):
            let value = try number(setting, in: Self.anyInt32, unit: unit + ", -1 for the default")
            if let value { root[keyPath: property] = value > 0 ? value : nil }
        case .bound(let property):
            let value = try number(setting, in: Self.anyInt32, unit: "milliseconds, -1 for the default")
            if let value { root[keyPath: property] = value == -1 ? nil : max(1, value) }
        case .optionalKibibytes(let property):
            let kibibytes = try number(setting, in: Self.anyKibibytes, unit: "KiB, 0 for off")
            if let kibibytes { root[keyPath: property] = kibibytes > 0 ? Int64(kibibytes) << 10 : nil }
        case .flag(let property):
            root[keyPath: property] = try flag(setting)
        case .share(let property):
            guard let share = Double(setting.value), (0...1).contains(share) else {
                warnOfDefault(setting, "must be a number from 0 to 1")
                return nil
            }
            root[keyPath: property] = share
        case .word(let word, let property, let value):
            root[keyPath: property] = isWord(word, setting) ? value : !value
        case .special(let special):
            return special
        case .ignored(let reason, let harmless):
            if let reason, !harmless.contains(setting.value.lowercased()) {
                warn(setting.origin, "\(setting.name) has no effect: \(reason)")
            }
        }
        return nil
    }

    // MARK: Values

    static let anyInt32 = Int(Int32.min)...Int(Int32.max)
    /// The range of KiB values that do not overflow when converted to bytes.
    static let anyKibibytes = Int.min...(Int.max >> 10)

    /// Parses a number. For an invalid Java property it warns and returns `nil`, so that the default applies. For an
    /// invalid file key it throws.
    mutating func number(
        _ setting: Setting, in range: ClosedRange<Int>, unit: String
    ) throws(ZooKeeperError) -> Int? {
        if let value = setting.number, range.contains(value) { return value }
        let hasBounds = range != Self.anyInt32 && range != Self.anyKibibytes
        let bounds = hasBounds ? " from \(range.lowerBound) to \(range.upperBound)" : ""
        let rule = "must be a whole number\(bounds) (\(unit))"
        guard setting.reading == .property else { throw bad(setting.entry, rule) }
        warnOfDefault(setting, rule)
        return nil
    }

    /// Warns that a value breaks `rule` and that the default is used instead.
    mutating func warnOfDefault(_ setting: Setting, _ rule: String) {
        let isWrapped = setting.entry.bareValue != setting.value
        let hint = isWrapped ? ", without quotes and without a trailing comment" : ""
        warn(setting.origin, "\(setting.name)=\(setting.value) has no effect, the default is used: it \(rule)\(hint)")
        noteIneffective(setting.entry, meaning: setting.key, because: "\(setting.name) \(rule)\(hint)")
    }

    /// Parses a number, and raises it to `minimum` with a warning if it is lower.
    mutating func raised(_ setting: Setting, to minimum: Int, unit: String) throws(ZooKeeperError) -> Int? {
        guard let count = try number(setting, in: Self.anyInt32, unit: unit) else { return nil }
        if count < minimum { warn(setting.origin, "\(setting.name)=\(count) is raised to the minimum, \(minimum)") }
        return max(minimum, count)
    }

    mutating func flag(_ setting: Setting) throws(ZooKeeperError) -> Bool {
        switch setting.value.lowercased() {
        case "true": return true
        case "false": return false
        default:
            guard setting.reading == .property else { throw bad(setting.entry, "must be true or false") }
            warn(setting.origin, "\(setting.name)=\(setting.value) counts as false: only the value true enables it")
            return false
        }
    }

    /// Returns whether the value is exactly `word`. These settings disable safeguards, so a spelling that Apache's
    /// server ignores must be ignored here too.
    private mutating func isWord(_ word: String, _ setting: Setting) -> Bool {
        let opposite = word == "no" ? "yes" : "no"
        if setting.value == word, !setting.hasPrefix { return true }
        if setting.value != opposite {
            warn(
                setting.origin,
                "\(setting.name)=\(setting.value) has no effect: only \(setting.key.name)=\(word) has one"
            )
        }
        return false
    }

    /// Parses an interval and returns it in seconds, or 0 for never. A value without a unit suffix is in hours, and
    /// milliseconds are rounded up to whole seconds.
    ///
    /// - Source: `Time.parseTimeInterval` on Apache's master branch, for the units, which may be in upper case.
    func interval(_ setting: Setting) throws(ZooKeeperError) -> Int {
        let milliseconds = ["": 3_600_000, "d": 86_400_000, "h": 3_600_000, "m": 60_000, "s": 1000, "ms": 1]
        let digits = setting.value.prefix { !$0.isLetter }
        guard let count = Int(digits), Self.anyInt32.contains(count),
            let unit = milliseconds[setting.value[digits.endIndex...].lowercased()]
        else {
            let rule = "must be a number of hours, or a number with d, h, m, s or ms; 0 or less for never"
            throw bad(setting.entry, rule)
        }
        return (max(0, count) * unit + 999) / 1000
    }

    mutating func words(_ setting: Setting) -> ServerConfiguration.FourLetterWords {
        let words = setting.value.split(separator: ",").map { String($0.filter { !$0.isWhitespace }) }
        if words.contains("*") { return .all }
        for word in words where word.utf8.count != 4 {
            warn(setting.origin, "\(setting.name): \"\(word)\" is not a four-letter word")
        }
        return .only(Set(words))
    }

    // MARK: Protections

    /// Records that an entry for `key` does not take effect. If the entry asks for a protection, ``checkProtections``
    /// will stop the start.
    ///
    /// - Parameter reason: the beginning of the error message. It must not contain a value, which could be a secret.
    mutating func noteIneffective(_ entry: Entry, meaning key: ConfigurationKey, because reason: String) {
        guard let protection = key.protection, protection.isRequested(by: entry) else { return }
        lostProtections.append((key, error(at: entry.origin, "\(reason) (without it \(protection.loss))")))
    }

    /// Throws if a protection was asked for and has no effect. A standalone server has no connections to other servers,
    /// so it does not miss the protections for them.
    func checkProtections(inEnsemble: Bool) throws(ZooKeeperError) {
        if let lost = lostProtections.first(where: { inEnsemble || $0.key.ensemble == nil }) { throw lost.error }
    }

    // MARK: Messages

    /// Returns a location for the start of a message: `file:line`, the name of an environment variable, or the name of
    /// the file if the message is about no particular entry.
    func place(_ origin: Origin?) -> String {
        switch origin {
        case .line(let number): "\(file):\(number)"
        case .variable(let name), .javaOption(let name): name
        case nil: file
        }
    }

    /// Returns a location for the middle of a sentence: `line 3`, or the name of an environment variable.
    func mention(_ origin: Origin?) -> String {
        guard case .line(let number) = origin else { return place(origin) }
        return "line \(number)"
    }

    mutating func warn(_ origin: Origin?, _ sentence: String) { warnings.append("\(place(origin)): \(sentence)") }

    /// Returns the error for an invalid entry. The message names the file, line, key and value.
    func bad(_ entry: Entry, _ sentence: String, hidingValue: Bool = false) -> ZooKeeperError {
        let value = hidingValue ? "(hidden)" : entry.value
        return error(at: entry.origin, "\(entry.key)=\(value): \(sentence)")
    }

    func error(at origin: Origin?, _ sentence: String) -> ZooKeeperError {
        ZooKeeperError(.badConfiguration, message: "\(place(origin)): \(sentence)")
    }

    func missing(_ key: String, _ meaning: String) -> ZooKeeperError { error(at: nil, "\(key) is missing: \(meaning)") }
}
