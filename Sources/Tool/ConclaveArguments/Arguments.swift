import ConclaveCore

/// A parsed command line.
package struct Arguments: Equatable, Sendable {
    /// The values of each option that was given, keyed by its long name. A switch has an empty string as its value.
    private var values: [String: [String]] = [:]
    package private(set) var positional: [String] = []
    /// The positional arguments in the lossless ``ByteText`` encoding. Option values are stored in that encoding too.
    package private(set) var exactPositional: [String] = []
    /// The user's command to run, or `nil` if none was given.
    package internal(set) var command: [String]?

    /// The name of the subcommand, which is the first positional argument. The parser has already validated it.
    package var action: String { positional[0] }

    package func has(_ option: OptionSpecification) -> Bool { values[option.name] != nil }

    package func text(_ option: OptionSpecification) -> String? { texts(option).last }

    package func texts(_ option: OptionSpecification) -> [String] { (values[option.name] ?? []).map(ByteText.readable) }

    /// Returns the exact bytes of an option's value, which need not be valid UTF-8.
    package func bytes(_ option: OptionSpecification) -> [UInt8]? { values[option.name]?.last.map(ByteText.bytes) }

    /// Returns the exact bytes of a positional argument, which need not be valid UTF-8.
    package func bytes(at index: Int) -> [UInt8] { ByteText.bytes(exactPositional[index]) }

    /// Describes the option values and file names that should be text but are not valid UTF-8.
    package func garbled(for command: CommandSpecification) -> [String] {
        let isNameOfFile = command.offers == .files || command.offers == .directories
        return command.options.filter { !$0.takesBytes && values[$0.name]?.allSatisfy(ByteText.isUTF8) == false }
            .map { "the value of \($0.name)" }
            + exactPositional.filter { isNameOfFile && !ByteText.isUTF8($0) }.map(ByteText.readable)
    }

    package func integer(_ option: OptionSpecification, in range: ClosedRange<Int>) throws(UsageError) -> Int? {
        guard let text = text(option) else { return nil }
        guard let value = Int(text), range.contains(value) else {
            let bounds = "from \(range.lowerBound) to \(range.upperBound)"
            throw UsageError("\(option.name) must be a whole number \(bounds), not \"\(text)\"")
        }
        return value
    }

    /// Parses an option's value as a floating-point number within `range`.
    package func number(_ option: OptionSpecification, in range: ClosedRange<Double>) throws(UsageError) -> Double? {
        guard let text = text(option) else { return nil }
        guard let value = Double(text), range.contains(value) else {
            let bounds = [range.lowerBound, range.upperBound].map { Int(exactly: $0)?.description ?? $0.description }
            throw UsageError("\(option.name) must be a number from \(bounds[0]) to \(bounds[1]), not \"\(text)\"")
        }
        return value
    }

    /// Parses an option's value as a duration, in any format that `WrittenDuration` accepts.
    package func duration(_ option: OptionSpecification) throws(UsageError) -> Duration? {
        guard let text = text(option) else { return nil }
        guard let duration = WrittenDuration.parse(text) else {
            throw UsageError("\(option.name) must be a time such as 500ms, 5s, 1m30s or 2h, not \"\(text)\"")
        }
        return duration
    }

    /// Parses a duration that must be greater than zero, for time limits where zero would make every attempt fail.
    package func positiveDuration(_ option: OptionSpecification) throws(UsageError) -> Duration? {
        let duration = try duration(option)
        guard duration != .zero else {
            throw UsageError("\(option.name) must be more than 0; leave it out for no limit")
        }
        return duration
    }

    /// Records one occurrence of an option. `value` is empty for a switch.
    mutating func append(_ value: String, to option: OptionSpecification) {
        values[option.name, default: []].append(value)
    }

    mutating func append(_ words: some Collection<String>) {
        exactPositional += words
        positional += words.map(ByteText.readable)
    }
}
