import ConclaveLibC
import Recipes

/// `lock-holder SERVERS PATH SESSION_FILE`: the service that the checks `dead-holder` kill and restart. It takes a lock, prints
/// `held`, and keeps the lock for a minute.
@main
struct LockHolder {
    static func main() async {
        let words = CommandLine.arguments
        guard words.count == 4 else { fail("usage: lock-holder SERVERS PATH SESSION_FILE") }
        var options = ZooKeeperClient.Options(instruments: .silent)
        options.sessionFile = words[3]
        do {
            try await withEnsembleClient(connectingTo: words[1], options: options) { ensemble in
                try await DistributedLock(ensemble, at: words[2]).withLock { _ in
                    say("held", to: STDOUT_FILENO)
                    try await Task.sleep(for: .seconds(60))
                }
            }
        } catch {
            fail("lock-holder: \(error)")
        }
    }

    /// Writes without buffering, because the reader measures when the line arrives.
    private static func say(_ line: String, to descriptor: Int32) {
        _ = write(descriptor, line + "\n", line.utf8.count + 1)
    }

    private static func fail(_ text: String) -> Never {
        say(text, to: STDERR_FILENO)
        exit(1)
    }
}
