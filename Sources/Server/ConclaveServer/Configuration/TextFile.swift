/// How a server reads its configuration and login files, which are UTF-8.
///
/// Decoding never fails, so that a stray byte in a comment does no harm. A parser checks the text that it uses with
/// ``isDamaged(_:)``.
package enum TextFile {
    /// The message for damaged text. It does not quote the text, which may be a password.
    package static let refusal = "the text is not UTF-8; save the file as UTF-8, not as UTF-16 or ISO 8859-1"

    /// Decodes UTF-8 without its byte order mark. Invalid bytes become U+FFFD.
    package static func text(of bytes: [UInt8]) -> String {
        String(decoding: bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0), as: UTF8.self)
    }

    /// Whether text had invalid bytes, or zero bytes as UTF-16 has.
    package static func isDamaged(_ text: some Sequence<Unicode.Scalar>) -> Bool {
        text.contains { $0 == "\u{FFFD}" || $0 == "\0" }
    }
}
