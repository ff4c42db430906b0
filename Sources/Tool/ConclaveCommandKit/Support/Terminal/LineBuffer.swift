/// Collects the lines of a long listing, so that standard output costs one system call for many of them.
///
/// The owner must call ``flush()`` before it prints anything else, waits or ends.
final class LineBuffer {
    private static let capacityBytes = 32_768

    private let console: Console
    private var text = ""

    init(_ console: Console) { self.console = console }

    func line(_ line: String) {
        text += line
        text += "\n"
        if text.utf8.count >= Self.capacityBytes { flush() }
    }

    func flush() {
        if !text.isEmpty { console.write(text) }
        text.removeAll(keepingCapacity: true)
    }
}
