import ConclaveCommandKit
import ConclaveSystem
import Testing

/// The tool is process 9 in group 9, its guard 10, the command 11.
@Suite("The processes that a job's guard signals and waits for")
struct JobRosterTests {
    private func roster(sharesGroup: Bool, adoptsOrphans: Bool) -> JobRoster {
        JobRoster(command: 11, outerGroup: 9, sharesGroup: sharesGroup, adopter: adoptsOrphans ? (10, 1) : nil)
    }

    private func process(_ id: Int32, _ parent: Int32, group: Int32 = 9, since: Int64 = 0) -> ProcessEntry {
        ProcessEntry(id: id, parent: parent, group: group, session: 1, name: "sh", startTime: since)
    }

    @Test("With a process table, the guard signals each process group below it once, and waits for orphans")
    func tree() {
        var roster = roster(sharesGroup: false, adoptsOrphans: true)
        let orphan = process(12, 10, group: 12)
        #expect(Set(roster.recipients(among: [process(11, 10, group: 11), orphan], isLast: false)) == [-11, -12])
        #expect(roster.recipients(among: [process(11, 10, group: 11)], isLast: false) == [-11])
        roster.commandEnded()
        #expect(roster.recipients(among: [orphan], isLast: false) == [-12])
        #expect(roster.hasProcesses(among: [orphan]) { _ in false } == true)
        #expect(roster.hasProcesses(among: []) { _ in true } == false)
    }

    @Test(
        "A command that is missing from the process table is still signalled and waited for",
        arguments: [false, true], [false, true])
    func hidden(sharesGroup: Bool, adoptsOrphans: Bool) {
        for table in [nil, [], [process(9, 1)]] {
            var roster = roster(sharesGroup: sharesGroup, adoptsOrphans: adoptsOrphans)
            #expect(roster.recipients(among: table, isLast: false) == [sharesGroup ? 11 : -11])
            #expect(roster.hasProcesses(among: table) { _ in false } == true)
        }
    }

    @Test(
        "Without a process table, the guard signals and waits for the command's group, even after the command exits",
        arguments: [false, true])
    func group(adoptsOrphans: Bool) {
        var roster = roster(sharesGroup: false, adoptsOrphans: adoptsOrphans)
        roster.commandEnded()
        #expect(roster.recipients(among: nil, isLast: true) == [-11])
        #expect(roster.hasProcesses(among: nil) { $0 == 11 } == true)
        #expect(roster.hasProcesses(among: nil) { _ in false } == false)
    }

    @Test("The guard signals neither the reused process id of an exited command nor the tool's process group")
    func ended() {
        var roster = roster(sharesGroup: true, adoptsOrphans: false)
        roster.commandEnded()
        for table in [nil, [process(9, 1), process(11, 9), process(12, 11)]] {
            #expect(roster.recipients(among: table, isLast: true) == [])
            #expect(roster.hasProcesses(among: table) { _ in true } == false)
        }
    }

    @Test("On a terminal, a guard that cannot adopt orphans kills the job's descendants but not the rest of a pipeline")
    func descendants() {
        var roster = roster(sharesGroup: true, adoptsOrphans: false)
        let others = [process(9, 1), process(8, 1), process(10, 9, group: 10)]
        let job = [process(13, 12), process(11, 10), process(12, 11)]
        #expect(roster.recipients(among: others + job, isLast: false).sorted() == [11, 12, 13])
        roster.commandEnded()
        // 12 has ended too, and its number is used again.
        let left = others + [process(13, 1), process(14, 13), process(12, 8, since: 5)]
        #expect(roster.hasProcesses(among: left) { _ in false } == true)
        #expect(roster.recipients(among: left, isLast: true) == [13, 14])
        #expect(roster.hasProcesses(among: others) { _ in true } == false)
    }

    @Test("On a terminal, a guard that cannot adopt orphans leaves a nested tool's job to the nested guard")
    func nested() {
        var roster = roster(sharesGroup: true, adoptsOrphans: false)
        let table = [process(11, 10), process(12, 11, group: 12), process(13, 12)]
        #expect(roster.recipients(among: table, isLast: false) == [11])
    }
}
