import ClusterSimulation
import TestLanes
import Testing

/// `simulate --operator --enumerate 4` runs the longer sequences.
@Suite(.aside) struct OperatorEnumerationTests {
    @Test("An ensemble keeps every guarantee, with no excused violation, after any single operator step")
    func singleSteps() async {
        let report = await OperatorEnumeration(depth: 1).run()
        #expect(report.failures.map { "\($0.sequence): \($0.broken)" } == [])
        #expect(report.excused.isEmpty)
        #expect(report.sequences > report.states && report.states > 10)
    }

    @Test(
        "An ensemble keeps every guarantee, with no excused violation, after operator steps that once exposed a bug",
        arguments: [
            // Members joined a recovered history at a server that did not have its data.
            "recover:1,start-only:1,move-logs:1",
            // No epochs were skipped when one start carried out both decisions.
            "give-up:1,accept-loss:1,start-without:2",
            // A former member without epoch files led beside its ensemble.
            "list-none:1,restore:1@6", "wipe-version-2:1,list-none:1", "give-up:1,list-self:1",
            // A member that was fetching data when it crashed led beside its ensemble.
            "wipe:1,start@126,list-none:1", "recover:1,start@203,list-self:2",
            // Members without data kept the id of a recovered history that was gone.
            "recover:1,start@156,restore:1",
            // An empty server became a voter by an attempt to lead, and then elected a stale member.
            "wipe:2,wipe-version-2:1,start-late:3",
            // A restored member that continued alone did not replace the history of its backup.
            "restore:2,list-self:2,continue-alone:2,continue-alone:1",
            // A server that had been tried alone replaced the data of Apache's members.
            "migrate-first:3,try-alone:3", "migrate-first:1,try-alone:1,start-late:1",
            // A healthy ensemble was told to give up its data for a stray Apache member.
            "tried-apache:3", "unwritten-apache:1", "stale-apache:3",
            // Members without their logs claimed to have no data.
            "separate-logs,lose-logs:1,lose-logs:2", "separate-logs,lose-logs:1,lose-logs:2,recover:3",
            "separate-logs,lose-logs:1,lose-logs:2,lose-logs:3",
            // A stale copy advised its own recovery.
            "outlive-disks,old-copy:1,wipe:2",
            // The futile attempts of an empty server to follow silenced the advice.
            "wipe:1,give-up:2,give-up:3",
            // The file `initialize` let a wiped server elect a stale member.
            "age,wipe-others:3,continue-alone:1,start-much-later:3",
        ])
    func keptSequences(_ names: String) throws {
        let steps = try names.split(separator: ",").map { try #require(OperatorStep($0)) }
        let (_, excuses, broken) = OperatorEnumeration.replay(steps)
        #expect(broken == nil && excuses.isEmpty, "simulate --operator --sequence \(names)")
    }

    @Test(
        "An Apache member keeps the only copy, and tokens rise, when both other members have begun a history",
        arguments: [
            ["migrate-others:1", "wipe:2", "wipe:3", "start-late:1"],
            ["migrate-others:3", "try-alone:2", "try-alone:1"],
        ])
    func onlyCopyAtApache(names: [String]) throws {
        #expect(OperatorEnumeration.replay(try names.map { try #require(OperatorStep($0)) }).broken == nil)
    }

    @Test(
        "Tokens rise above those of another history that a server has heard before its restart",
        arguments: [
            ["age", "wipe-others:3", "start-much-later:3", "wipe-others:3"],
            ["recover:3", "wipe:1", "start", "list-none:1"],
        ])
    func heardEpochs(names: [String]) throws {
        #expect(OperatorEnumeration.replay(try names.map { try #require(OperatorStep($0)) }).broken == nil)
    }

    @Test("No log advises recovering one of two copies that have diverged under the same cluster id")
    func divergedCopies() throws {
        let names = ["old-copy:1", "old-copy:3", "start-without:2", "recover:1"]
        #expect(OperatorEnumeration.replay(try names.map { try #require(OperatorStep($0)) }).broken == nil)
    }

    @Test("Fencing tokens still rise when members give up a high-epoch history and elect a server with a lower epoch")
    func givenUpEpoch() throws {
        let names = ["wipe:1", "continue-alone:2", "list-none:1", "list-none:2"]
        #expect(OperatorEnumeration.replay(try names.map { try #require(OperatorStep($0)) }).2 == nil)
    }

    @Test("The enumeration finds a planted bug in which a refused start still carries out the operator's decision")
    func plantedBug() async {
        let report = await OperatorEnumeration(depth: 1, planted: .decidesBeforeRefusing).run()
        #expect(report.failures.first?.broken.promise == .decisionsAreWhole)
    }
}
