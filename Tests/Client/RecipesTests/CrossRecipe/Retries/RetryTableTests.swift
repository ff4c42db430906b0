import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Foundation
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Interrupts the use of each recipe at each request, and at once repeats it; see ``RetriedUse``.
@Suite("Callers that try again or restart", .virtual)
struct RetryTableTests {
    enum Fault {
        /// The caller is cancelled while the request is on its way.
        case cancellation
        /// The connection breaks before the server has the request, and the caller gives up.
        case lostRequest
        /// The connection breaks before the client has the reply, and the caller gives up.
        case lostReply
        /// The reply is lost, and the call recovers or fails by itself.
        case lostReplyAlone
        /// The request is the last that the servers hear of the session. The repetition has a new one.
        case crash
    }

    @Test(
        "A recipe keeps its guarantee and leaves no stray node if a call is interrupted at any request and repeated",
        arguments: RetriedUse.all, [false, true])
    func repeated(_ use: RetriedUse, inNewSession: Bool) async throws {
        try await Live.run { live in
            let peer = try await live.connect()
            let faults: [Fault] = inNewSession ? [.crash] : [.cancellation, .lostRequest, .lostReply, .lostReplyAlone]
            for request in 1... {
                // The seed chooses the fault for each request.
                let fault = faults[AttemptID(drawnBy: peer).text.utf8.reduce(0) { $0 + Int($1) } % faults.count]
                guard try await play(use, fault, at: request, live, peer) else { return #expect(request > 1) }
            }
        }
    }

    /// Returns whether the first use has sent that many requests.
    private func play(_ use: RetriedUse, _ fault: Fault, at request: Int, _ live: Live, _ peer: ZooKeeperClient)
        async throws -> Bool
    {
        let (relay, root) = (try Relay(), "\(live.path)/\(fault)-at-\(request)")
        defer { relay.stop() }
        let first = try await live.connect(to: relay.connectString)
        let second = fault == .crash ? try await live.connect() : first
        try await peer.ensurePath(root)
        var trial = RetriedUse.Trial(client: first, peer: peer, path: root + "/recipe")
        try await use.prepare(trial)

        let (count, struck) = (Shared(0), OneShot<Void>())
        relay.screenRequests {
            let number = count.change { count in
                count += 1
                return count
            }
            guard number == request else { return number < request || fault != .crash }
            switch fault {
            case .cancellation: break
            case .lostRequest: relay.drop()
            case .lostReply, .lostReplyAlone: relay.loseNextAnswer()
            case .crash: relay.holdAnswers()
            }
            struck.fire(())
            return fault != .lostRequest
        }
        let disconnection = startTask { try await first.untilDisconnected() }
        defer { disconnection.cancel() }
        let isOver = OneShot<Void>()
        let interrupted = startTask { [trial] in
            defer { isOver.fire(()) }
            try await use.run(trial)
        }
        if fault != .lostReplyAlone { struck.observe { interrupted.cancel() } }
        if fault == .crash { struck.observe { isOver.fire(()) } }
        try await isOver.wait()
        // On real sockets, the use can fail before the relay's thread has fired `struck`.
        if count.value < request { await first.cleaner.waitUntilIdle() }
        guard count.value >= request else {
            relay.screenRequests(nil)
            try await interrupted.value
            return false
        }
        // The repetition must not suffer the fault that was meant for the first use.
        if fault != .crash, fault != .cancellation { try await disconnection.value }

        let expiry = startTask {
            guard fault == .crash else { return }
            try await peer.runtime.sleep(for: .milliseconds(200))
            relay.stop()
            try await Live.expire(first)
            await first.driver.close()
        }
        trial.client = second
        trial.endOfFirstUse = {
            try await expiry.value
            await second.cleaner.waitUntilIdle()
        }
        await #expect(throws: Never.self, "\(root)") { try await use.run(trial) }
        try await trial.settle()
        _ = await interrupted.result
        #expect(try await strays(below: root, peer).filter { !use.mayRemain($0) } == [])
        await second.close()
        return true
    }

    /// Returns the nodes that belong to a session or to one attempt.
    private func strays(below path: String, _ client: ZooKeeperClient) async throws -> [String] {
        var found: [String] = []
        for name in try await client.childrenIfPresent(of: path) {
            let node = path + "/" + name
            guard let stat = try await client.exists(node) else { continue }
            if stat.isOfSession || name.hasPrefix("_c_") { found.append(node) }
            if stat.numChildren > 0 { found += try await strays(below: node, client) }
        }
        return found
    }

    @Test("Every public type that takes a client has a row in the table of retries")
    func complete() throws {
        let folder = URL(filePath: #filePath).appending(path: "../../../../../../Recipes").standardized
        let recipes = try FileManager.default.subpathsOfDirectory(atPath: folder.path).filter { file in
            guard file.hasSuffix(".swift") else { return false }
            let text = try String(contentsOf: folder.appending(path: file), encoding: .utf8)
            return text.components(separatedBy: "public ").dropFirst().contains { declaration in
                let head = String(decoding: declaration.utf8.prefix { $0 != UInt8(ascii: "{") }, as: UTF8.self)
                return !head.hasPrefix("import") && head.contains("any SessionSource")
            }
        }
        #expect(recipes.count > 30)
        #expect(
            Set(recipes.map { URL(filePath: $0).lastPathComponent.prefix(while: \.isLetter) }).subtracting(
                RetriedUse.all.map { $0.testDescription.prefix(while: \.isLetter) }) == [])
    }
}
