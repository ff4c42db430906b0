import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveWire
import Testing

struct DiskBacklogTests {
    @Test("The disk backlog drops synced proposals and reports since when the oldest unsynced one has waited")
    func counting() {
        var disk = DiskBacklog()
        #expect(disk.bytes == 0 && disk.waitsSince == nil)
        let proposals = (1...3).map { LearnerConversation.proposal(0x2_0000_0000 + $0) }
        for (index, proposal) in proposals.enumerated() {
            disk.append(proposal, now: Instant(milliseconds: Int64(index)))
        }
        let each = DiskBacklog.memoryBytes(of: proposals[0])
        #expect(each == 1_024 + 2 * proposals[0].body.count && disk.bytes == 3 * each)
        disk.synced(through: proposals[1].zxid)
        #expect(disk.bytes == each && disk.waitsSince == Instant(milliseconds: 2))
        disk.synced(through: proposals[1].zxid)
        disk.synced(through: Zxid(epoch: 3, counter: 0))
        #expect(disk.bytes == 0 && disk.waitsSince == nil)
    }
}
