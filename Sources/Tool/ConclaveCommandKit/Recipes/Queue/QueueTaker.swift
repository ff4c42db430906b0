import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave queue take`: claims an item, prints it, and only then removes it. An item that cannot be printed keeps its
/// place in the queue.
struct QueueTaker: Sendable {
    private enum Taken: Sendable {
        case claimed(QueueDelivery<[UInt8]>)
        /// An item that was removed without a claim, because it is too large to claim or this client may only delete
        /// it.
        case removed([UInt8])
    }

    private let form: QueueForm
    private let settings: QueueForm.Settings
    private let queue: ToolQueue
    private let wait: Duration?
    private let console: Console

    init(_ form: QueueForm, _ settings: QueueForm.Settings, followsItems: Bool, wait: Duration?, console: Console) {
        self.form = form
        self.settings = settings
        self.wait = wait
        self.console = console
        queue = ToolQueue(form, settings, followsItems: followsItems)
    }

    /// Takes one item and prints it. `printed` converts the item to the bytes that are written.
    func take(isLine: Bool, as printed: ([UInt8]) -> [UInt8]) async throws {
        let path = settings.path
        let line = WaitReporter(console: console, path: path, session: .none, isQuiet: wait == .zero)
        guard let taken = try await line.during({ try await next() }, saying: { "waiting for an item at \(path)" })
        else {
            throw ToolFailure("there is no item at \(path)", status: ExitCode.notAcquired)
        }
        do {
            switch taken {
            case .claimed(let delivery): try console.deliver(printed(delivery.item), isLine: isLine)
            case .removed(let item): try console.deliver(printed(item), isLine: isLine)
            }
        } catch {
            // Returning and removing the item run in new tasks, so that cancellation of this task cannot interrupt
            // them.
            await Task { await giveBack(taken) }.value
            throw error
        }
        if case .claimed(let delivery) = taken { try await Task { try await remove(delivery) }.value }
    }

    /// Gets the first item in the queue. Returns `nil` if none is available within the timeout.
    private func next() async throws -> Taken? {
        do {
            do {
                return try await QueueClaiming.$refusesLargeItems.withValue(true) {
                    try await (wait == .zero ? queue.tryReceive() : queue.receive(wait)).map(Taken.claimed)
                }
            } catch let error as ZooKeeperError where [.badArguments, .noAuth, .quotaExceeded].contains(error.code) {
                return try await (wait == .zero ? queue.tryTake() : queue.take(wait)).map(Taken.removed)
            }
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            return nil
        }
    }

    private func remove(_ delivery: QueueDelivery<[UInt8]>) async throws {
        do {
            try await delivery.finish()
        } catch {
            throw ToolFailure(
                "\(delivery.name) was printed, but may be handed out again: \(error.message)",
                status: Tool.failure(error).status)
        }
    }

    private func giveBack(_ taken: Taken) async {
        switch taken {
        // A failure can be ignored, because the claim is released anyway when the session ends.
        case .claimed(let delivery): try? await delivery.putBack()
        case .removed(let item):
            do {
                _ = try await form.put([item], settings, timeout: .seconds(5))
            } catch {
                console.errorLine(
                    "\(Tool.name) queue: an item was neither printed nor put back (\(Tool.failure(error).message)); "
                        + "in base64: \(Base64.encode(item))")
            }
        }
    }
}
