import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

/// Several instruments on one client.
@Suite("Joined instruments", .virtual)
struct JoinedInstrumentsTests {
    /// Notes what it hears, under a name.
    private struct Note: ClientInstruments {
        let name: String
        let notes: Heard<String>

        func happened(_ event: ClientEvent) { notes.put("\(name) \(event.kind.rawValue)") }

        func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
            notes.put("\(name) \(call.name)")
            return { notes.put("\(name) ended \($0?.code.description ?? "well")") }
        }

        func happened(_ event: RecipeEvent) { notes.put("\(name) \(event.kind.rawValue)") }

        func within(_ step: RecipeStep, _ body: @Sendable () async -> (any Error)?) async {
            notes.put("\(name) \(step.name)")
            let error = await body()
            notes.put("\(name) ended \(error.map { "\(($0 as? ZooKeeperError)?.code ?? .ok)" } ?? "well")")
        }
    }

    /// Implements nothing.
    private struct Deaf: ClientInstruments {}

    private let notes = Heard<String>()
    private var joined: JoinedInstruments {
        JoinedInstruments(Note(name: "a", notes: notes), Deaf(), Note(name: "b", notes: notes))
    }

    @Test("Joined instruments each receive every event, in the order in which they were joined")
    func events() {
        joined.happened(ClientEvent(.connected))
        joined.happened(RecipeEvent(.granted, of: "lock", at: "/a"))
        #expect(notes.values == ["a connected", "b connected", "a granted", "b granted"])
    }

    @Test("Joined instruments see a call begin in order, and see it end in reverse order with its error")
    func calls() {
        joined.began(ClientCall("create", path: "/a"))?(ZooKeeperError(.noNode))
        let code = ZooKeeperError.Code.noNode.description
        #expect(notes.values == ["a create", "b create", "b ended \(code)", "a ended \(code)"])
        #expect(JoinedInstruments(Deaf(), Deaf()).began(ClientCall("create")) == nil)
        #expect(JoinedInstruments().began(ClientCall("create")) == nil)
    }

    @Test(
        "A recipe step runs once, nested inside all joined instruments, and each sees its result",
        arguments: [nil, ZooKeeperError(.noNode)])
    func steps(error: ZooKeeperError?) async {
        await joined.within(RecipeStep(.hold, of: "lock", at: "/a")) {
            notes.put("work")
            return error
        }
        let end = error?.code.description ?? "well"
        #expect(notes.values == ["a lock hold", "b lock hold", "work", "b ended \(end)", "a ended \(end)"])
    }

    @Test("A recipe step still runs when the list of joined instruments is empty")
    func none() async {
        await JoinedInstruments().within(RecipeStep(.hold, of: "lock", at: "/a")) {
            notes.put("work")
            return nil
        }
        #expect(notes.values == ["work"])
    }
}
