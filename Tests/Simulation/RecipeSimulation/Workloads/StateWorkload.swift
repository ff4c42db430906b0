import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// A successful call that has left lasting state in a node.
struct AcknowledgedState: Sendable {
    let path: String
    /// The newest states that the client had seen before the call and after it.
    let from: Zxid
    let until: Zxid
    /// ``World/moment()`` before the call.
    let began: UInt64
    /// The value that the call wrote, if no other call writes the same value.
    let value: [UInt8]?
}

/// An id that was given out.
struct DrawnID: Sendable {
    let path: String
    let number: Int64
    /// Identifies the object that issued the id.
    let source: UInt64
    /// ``World/moment()`` before the call and after it.
    let began: UInt64
    let ended: UInt64
}

/// Writers of lasting state that may share its path with containers, and a client of another library that makes them.
struct StateWorkload: Sendable {
    let play: SessionWorkload
    let place: Scenario.Place

    /// The name of the lock that the other library's client uses below the lasting node.
    static let foreignLockName = "foreign"

    private var program: Program { play.program }

    private final class Source: Sendable {
        let ids: SequentialIDs
        let name: UInt64

        init(_ ids: SequentialIDs, name: UInt64) { (self.ids, self.name) = (ids, name) }
    }

    /// Runs a call and, if it succeeds, records that its state was acknowledged.
    func acknowledging<Value>(
        writing value: (Value) -> [UInt8]? = { _ in nil }, _ call: () async -> Value?
    ) async -> Value? {
        let (from, began) = (program.newestAnswer, program.moment())
        guard let result = await call() else { return nil }
        program.journal.acknowledged.append(
            .init(path: place.path, from: from, until: program.newestAnswer, began: began, value: value(result)))
        return result
    }

    func drawID() async {
        let form: SequentialIDs.Form =
            place.family == .idBlocks ? .blocks(of: place.limit) : .sequentialNodes(kept: place.limit == 1)
        let make = { Source(SequentialIDs(play.sessions, at: place.path, form: form), name: program.moment()) }
        // A new object does not remember what the path has given out.
        let source = program.chance { $0.chance(perMille: 200) } ? make() : play.objects.object(at: place.path, make)
        let began = program.moment()
        guard
            let number = await acknowledging({ await play.withRandomInterruption { _ in try await source.ids.next() } })
        else {
            return
        }
        program.journal.ids.append(
            .init(path: place.path, number: number, source: source.name, began: began, ended: program.moment()))
    }

    func publish() async {
        let value = play.unique()
        let configuration = SharedConfiguration<[UInt8]>(
            play.sessions, at: place.path, options: .init(historyLimit: place.limit == 1 ? 2 : 0))
        let updates = program.chance { $0.chance(perMille: 300) }
        _ = await acknowledging(writing: { $0.value }) {
            await play.withRandomInterruption { _ in
                updates ? try await configuration.update { _ in value } : try await configuration.publish(value)
            }
        }
    }

    func setLimit() async {
        let limit = Int32(truncatingIfNeeded: program.runtime.random() >> 34) + 1
        let semaphore = DistributedSemaphore(play.sessions, at: "/limited", limitAt: place.path, initially: 1)
        // Encoding a number cannot fail.
        _ = await acknowledging(writing: { try? limit.configurationBytes() }) {
            await play.withRandomInterruption { _ in try await semaphore.setLimit(limit) }
        }
    }

    /// Opens the gate only in the beginning, so that it must stay closed afterwards.
    func useGate() async {
        let gate = Gate(play.sessions, at: place.path)
        guard program.trueMilliseconds < place.beginsMilliseconds + 400, program.chance({ $0.chance(perMille: 500) })
        else {
            _ = await acknowledging { await play.judged { try await gate.close() } }
            return
        }
        // While the call is running, and for ever if it fails, the opening may take effect at any later time.
        let number = program.journal.gateOpenings.count
        program.journal.gateOpenings.append(.max)
        do {
            try await gate.open()
        } catch {
            program.judge(error)
            guard error.code == .notEmpty || error.code == .dataInconsistency else { return }
        }
        program.journal.gateOpenings[number] = program.moment()
    }

    /// Uses a lock below the path as Curator and earlier releases do: one container after the other, then the contender.
    /// Like a process that is killed, it may stop at any step.
    func makeContainers() async {
        let lock = place.path + "/" + Self.foreignLockName
        let client = play.client
        _ = await play.judged {
            for step in RecipeHistory.steps(to: lock) {
                if step == lock, program.trueMilliseconds < play.scenario.childlessMilliseconds { return }
                do throws(ZooKeeperError) {
                    try await client.create(step, [], mode: .container)
                    if step == place.path { program.journal.count("containers made by another library") }
                } catch {
                    guard error.code == .nodeExists else { throw error }
                    continue
                }
                guard program.chance({ $0.chance(perMille: 700) }) else { return }
                await program.pause(program.chance { $0.magnitude(1...300) })
            }
            let contender = try await client.create(lock + "/lock-", [], mode: .ephemeralSequential)
            try await client.delete(contender.path)
        }
    }
}
