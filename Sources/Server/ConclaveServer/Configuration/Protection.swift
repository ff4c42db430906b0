/// Marks a key with which an operator restricts access to a server.
///
/// If an entry asks for such a protection and cannot take effect, the server does not start, whatever the entry's
/// source. ``ValueReader/noteIneffective(_:meaning:because:)`` applies this rule. A key needs the mark if the server is
/// less protected when the key is ignored, or when its value is misread as `false`.
struct Protection: Sendable {
    /// The values that ask for the protection.
    enum Request: Equatable, Sendable {
        /// The key is a switch that protects when it is on.
        case on
        /// The key is a switch that protects when it is off.
        case off
        /// The key takes one of a few lowercase words, some of which protect.
        case word(protecting: [String], others: [String])
        /// Every value protects unless it is empty.
        case anyText
    }

    let request: Request
    /// What happens without the protection. The text continues the words "without it".
    let loss: String

    /// Whether the entry's value asks for the protection. A value that cannot be understood is taken to ask for it.
    func isRequested(by entry: ConfigurationEntry) -> Bool {
        let value = entry.bareValue.lowercased()
        return switch request {
        case .on: !Self.wordsForOff.contains(value)
        case .off: !Self.wordsForOn.contains(value)
        case .word(_, let others): !others.contains(value)
        case .anyText: !value.isEmpty
        }
    }

    /// Whether the entry's value is understood, and asks for the protection.
    func isClearlyRequested(by entry: ConfigurationEntry) -> Bool {
        let value = entry.bareValue.lowercased()
        return switch request {
        case .on: Self.wordsForOn.contains(value)
        case .off: Self.wordsForOff.contains(value)
        case .word(let protecting, _): protecting.contains(value)
        case .anyText: !value.isEmpty && !Self.wordsForOff.contains(value)
        }
    }

    private static let wordsForOn = ["true", "yes", "on", "1"]
    private static let wordsForOff = ["false", "no", "off", "0"]
}

extension ConfigurationKey {
    /// Returns this key, marked as one that protects the server.
    func protects(_ request: Protection.Request, otherwise loss: String) -> ConfigurationKey {
        var key = self
        key.protection = Protection(request: request, loss: loss)
        return key
    }

    /// The end of a message that says what happens if this key has no effect. It is empty unless the key protects.
    var consequence: String { protection.map { "; without it \($0.loss)" } ?? "" }
}
