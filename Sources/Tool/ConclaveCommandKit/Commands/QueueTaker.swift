import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave queue take`: claims an item, prints it, and only then removes it. What was not printed stays in its place.
struct QueueTaker: Sendable {
    private enum Got: Sendable {
        case claimed(QueueDelivery<[UInt8]>)
        /// An item that cannot be claimed: it is too large for that, or this client may only delete it.
        case removed([UInt8])
    }

    private let form: QueueForm
    private let settings: QueueForm.Settings
    private let queue: ToolQueue
    private let wait: Duration?
    private let console: Console

    init(_ form: QueueForm, _ settings: QueueForm.Settings, wait: Duration?, console: Console) {
        self.form = form
        self.settings = settings
        self.wait = wait
        self.console = console
        queue = form.queue(settings)
    }

    /// - Parameter printed: what stands for an item in the output.
    func take(isLine: Bool, as printed: ([UInt8]) -> [UInt8]) async throws {
        let path = settings.path
        let line = WaitingLine(console: console, path: path, session: .none, isQuiet: wait == .zero)
        guard let got = try await line.during({ try await next() }, saying: { "waiting for an item at \(path)" }) else {
            throw ToolFailure("there is no item at \(path)", status: ExitCode.notAcquired)
        }
        do {
            switch got {
            case .claimed(let delivery): try console.deliver(printed(delivery.item), isLine: isLine)
            case .removed(let item): try console.deliver(printed(item), isLine: isLine)
            }
        } catch {
            // In tasks of their own, because this one has been cancelled or may be.
            await Task { await giveBack(got) }.value
            throw error
        }
        if case .claimed(let delivery) = got { try await Task { try await remove(delivery) }.value }
    }

    /// The first item; `nil` if there is none in time.
    private func next() async throws -> Got? {
        do {
            do {
                return try await QueueClaiming.$refusesLargeItems.withValue(true) {
                    try await (wait == .zero ? queue.tryReceive() : queue.receive(wait)).map(Got.claimed)
                }
            } catch let error as ZooKeeperError where [.badArguments, .noAuth, .quotaExceeded].contains(error.code) {
                return try await (wait == .zero ? queue.tryTake() : queue.take(wait)).map(Got.removed)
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
        await delivery.waitUntilSettled()
    }

    private func giveBack(_ got: Got) async {
        switch got {
        // The claim ends with the session at the latest.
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
