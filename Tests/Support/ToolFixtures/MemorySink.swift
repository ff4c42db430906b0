import ConclaveCommandKit
import Synchronization

/// Keeps what was written, for tests.
package final class MemorySink: Console.Sink {
    private let content = Mutex("")

    package init() {}

    package var text: String { content.withLock(\.self) }

    package func write(_ text: String) { content.withLock { $0 += text } }

    /// Hands out what was written since the last call.
    package func take() -> String {
        content.withLock { content in
            defer { content = "" }
            return content
        }
    }
}
