import ConclaveCore

/// Adds ANSI emphasis and colours to text, or leaves the text unchanged if styling is off.
package struct Style: Equatable, Sendable {
    package let isOn: Bool
    private let opening: String

    /// The start of a "sealed" escape sequence. Its secret random number distinguishes the tool's own sequences from
    /// sequences in untrusted text.
    private static let sealedOpening = "\u{1B}[\(UInt64.random(in: .min ... .max)):"

    /// - Parameter isSealed: Whether to mark the escape sequences as the tool's own. The styled text must then go
    ///   through ``unsealed(_:keepsLines:)`` before it is written.
    package init(isOn: Bool, isSealed: Bool = false) {
        self.isOn = isOn
        opening = isSealed ? Self.sealedOpening : "\u{1B}["
    }

    /// Prepares text for a terminal. Sealed sequences become real escape sequences, and all other control characters
    /// are replaced with visible text.
    static func unsealed(_ text: String, keepsLines: Bool = true) -> String {
        let seal = Array(sealedOpening.utf8.dropFirst())
        let pieces = text.utf8.split(separator: 0x1B, omittingEmptySubsequences: false)
        return pieces.enumerated().map { index, piece in
            let isOwn = index > 0 && piece.starts(with: seal)
            let rest = String(decoding: piece.dropFirst(isOwn ? seal.count : 0), as: UTF8.self)
            return (index == 0 ? "" : isOwn ? "\u{1B}[" : "^[") + rest.visible(keepsLines: keepsLines)
        }.joined()
    }

    package static let plain = Style(isOn: false)

    package func bold(_ text: String) -> String { wrap(text, "1") }
    package func dim(_ text: String) -> String { wrap(text, "2") }
    package func red(_ text: String) -> String { wrap(text, "31") }
    package func green(_ text: String) -> String { wrap(text, "32") }
    package func yellow(_ text: String) -> String { wrap(text, "33") }
    package func blue(_ text: String) -> String { wrap(text, "34") }
    package func magenta(_ text: String) -> String { wrap(text, "35") }
    package func cyan(_ text: String) -> String { wrap(text, "36") }

    private func wrap(_ text: String, _ code: String) -> String {
        isOn && !text.isEmpty ? "\(opening)\(code)m\(text)\(opening)0m" : text
    }
}
