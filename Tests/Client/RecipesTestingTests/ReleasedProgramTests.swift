import ReleasedProgram
import TestLanes
import Testing

@Suite("The last release", .live)
struct ReleasedProgramTests {
    @Test("A program written for the last release still compiles and produces the same results")
    func program() async throws {
        let seen = try await runReleasedProgram()
        #expect(
            seen == [
                "node-0000000000: one, dataChanged, gone: true",
                "locked: true", "leader: program", "worker: 0",
                "job: 7", "counter: 42", "rate: 6",
                #"members: ["program"]"#, "ports: [80]",
            ])
    }
}
