import ConclaveCore

/// A command line, divided.
package struct Arguments: Equatable, Sendable {
    /// The values of every option that was given, by its long name; empty texts for switches.
    private var values: [String: [String]] = [:]
    package private(set) var positional: [String] = []
    /// The same as ``ByteText``, which the values of options are too.
    package private(set) var exactPositional: [String] = []
    /// The command to run, where there is one.
    package internal(set) var command: [String]?

    /// What the command is to do: its first argument, which the parser has checked.
    package var action: String { positional[0] }

    package func has(_ option: OptionSpecification) -> Bool { values[option.name] != nil }

    package func text(_ option: OptionSpecification) -> String? { texts(option).last }

    package func texts(_ option: OptionSpecification) -> [String] { (values[option.name] ?? []).map(ByteText.readable) }

    /// The value as it was given, be it text or not.
    package func bytes(_ option: OptionSpecification) -> [UInt8]? { values[option.name]?.last.map(ByteText.bytes) }

    /// An argument as it was given, be it text or not.
    package func bytes(at index: Int) -> [UInt8] { ByteText.bytes(exactPositional[index]) }

    /// The names of what has to be text and is no UTF-8.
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

    /// A number that may have a fraction.
    package func number(_ option: OptionSpecification, in range: ClosedRange<Double>) throws(UsageError) -> Double? {
        guard let text = text(option) else { return nil }
        guard let value = Double(text), range.contains(value) else {
            let bounds = [range.lowerBound, range.upperBound].map { Int(exactly: $0)?.description ?? $0.description }
            throw UsageError("\(option.name) must be a number from \(bounds[0]) to \(bounds[1]), not \"\(text)\"")
        }
        return value
    }

    /// A time in one of the forms that `WrittenDuration` reads.
    package func duration(_ option: OptionSpecification) throws(UsageError) -> Duration? {
        guard let text = text(option) else { return nil }
        guard let duration = WrittenDuration.parse(text) else {
            throw UsageError("\(option.name) must be a time such as 500ms, 5s, 1m30s or 2h, not \"\(text)\"")
        }
        return duration
    }

    /// A time above zero, for options with which zero would make every attempt fail.
    package func positiveDuration(_ option: OptionSpecification) throws(UsageError) -> Duration? {
        let duration = try duration(option)
        guard duration != .zero else {
            throw UsageError("\(option.name) must be more than 0; leave it out for no limit")
        }
        return duration
    }

    /// - Parameter value: empty for a switch.
    mutating func append(_ value: String, to option: OptionSpecification) {
        values[option.name, default: []].append(value)
    }

    mutating func append(_ words: some Collection<String>) {
        exactPositional += words
        positional += words.map(ByteText.readable)
    }
}
