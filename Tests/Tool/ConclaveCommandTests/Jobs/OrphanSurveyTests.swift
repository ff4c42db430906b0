import ConclaveCommandKit
import ConclaveSystem
import Testing

@Suite("The leftover processes of a job whose guard has died") struct OrphanSurveyTests {
    private let tool = ProcessEntry(id: 10, parent: 1, group: 10, session: 1, name: "conclave")

    private func process(_ id: Int32, parent: Int32, group: Int32, session: Int32 = 1) -> ProcessEntry {
        ProcessEntry(id: id, parent: parent, group: group, session: session, name: "sh")
    }

    @Test("A dead guard's orphans are killed in any process group, while other jobs and daemons are spared")
    func recipients() {
        let others = [
            tool, process(20, parent: 10, group: 20), process(21, parent: 20, group: 21),
            process(40, parent: 10, group: 40, session: 40),
        ]
        let orphans = [process(31, parent: 10, group: 10), process(32, parent: 31, group: 32)]
        let survey = OrphanSurvey(others + orphans, below: tool, spared: [20], hasChildren: true)
        #expect(survey.recipients == [31, -32] && !survey.isOver)
        #expect(OrphanSurvey(others, below: tool, spared: [20], hasChildren: true).isOver)
    }

    @Test("A job whose guard has died counts as running while the state of its processes is unknown")
    func unknown() {
        #expect(!OrphanSurvey([tool], below: tool, spared: [], hasChildren: true).isOver)
        #expect(!OrphanSurvey(group: (30, false), hasChildren: true).isOver)
        #expect(!OrphanSurvey(group: (30, true), hasChildren: nil).isOver)
        #expect(!OrphanSurvey(group: nil, hasChildren: nil).isOver)
        #expect(OrphanSurvey(group: nil, hasChildren: false).isOver)
        #expect(OrphanSurvey(group: (30, false), hasChildren: nil).isOver)
    }
}
