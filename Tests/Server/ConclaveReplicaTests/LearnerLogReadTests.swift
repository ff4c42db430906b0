import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree
import Testing

/// How a leader reads its log when many lagging learners need transactions from it at once.
///
/// Any connection to the quorum port can claim to be such a learner. If each of them got its disk read at once, the
/// server would exceed its limit of storage requests and trap. `Tests/Interop/run peers-fire` covers real processes.
struct LearnerLogReadTests {
    /// A leader whose history ends at 1:5, none of it in memory, and its actions so far.
    private struct Lone {
        var node: ReplicaMachine
        private(set) var questions: [LinkID] = []
        private(set) var now = Instant(milliseconds: 1_000_000)
        var moment: Moment { Moment(now, WallTime(milliseconds: 1_700_000_000_000)) }

        init() throws {
            let members = [1, 2].map { number in
                EnsembleMember(
                    id: ServerID(rawValue: number), addresses: [.init(host: "s", quorumPort: 1, electionPort: 2)],
                    role: number == 1 ? .participant : .observer)
            }
            var tree = DataTree(options: TreeOptions())
            tree.beginLoading()
            _ = tree.finishLoading(zxid: Zxid(epoch: 1, counter: 5), digest: nil)
            let server = ServerMachine(
                options: ServerOptions(), tree: tree, commandWords: [],
                at: Moment(now, WallTime(milliseconds: 1_700_000_000_000)))
            node = ReplicaMachine(
                options: EnsembleOptions(myID: ServerID(rawValue: 1)),
                configuration: try EnsembleConfiguration(members: members), role: .participant, server: server,
                acceptedEpoch: 1, currentEpoch: 1, history: [], now: now)
            node.handle(.start, at: moment)
            for _ in 0..<100 where node.currentEpoch < 2 {
                now = node.nextDeadline
                node.handle(.tick, at: moment)
                perform()
            }
        }

        mutating func perform() {
            var output = ReplicaOutput()
            node.takeOutput(into: &output, endsTurn: true)
            defer { if !output.isEmpty { perform() } }
            for order in output.storage {
                switch order {
                case .readHistory(let question): questions.append(question.link)
                case .saveAcceptedEpoch(let epoch): node.handle(.stored(.acceptedEpochSaved(epoch)), at: moment)
                case .saveCurrentEpoch(let epoch, _): node.handle(.stored(.currentEpochSaved(epoch)), at: moment)
                default: break
                }
            }
        }

        /// A learner that has nothing behind 1:2.
        mutating func join(_ number: UInt64) {
            let link = LinkID(rawValue: number)
            node.handle(.accepted(link, .quorum), at: moment)
            let info = LearnerInfo(serverID: ServerID(rawValue: Int64(number)), configurationVersion: 0)
            let last = Zxid(epoch: 1, counter: 2)
            for packet in [
                QuorumPacket(.observerInfo, zxid: Zxid(epoch: 1, counter: 0), data: info.data),
                QuorumPacket(.ackEpoch, zxid: last, data: AckEpoch(currentEpoch: 1).data),
            ] {
                node.received(packet.bytes.span, on: link, .quorum, at: moment)
            }
            perform()
        }

        mutating func answer(_ link: LinkID) {
            node.handle(.stored(.historyRead(link, nil)), at: moment)
            perform()
        }
    }

    @Test("A leader reads its log for one lagging learner at a time, in order, and skips learners that have left")
    func oneAtATime() throws {
        var leader = try Lone()
        #expect(leader.node.phase == .leading)
        for number in 10..<70 as Range<UInt64> { leader.join(number) }
        #expect(leader.questions == [LinkID(rawValue: 10)])
        for number in 11..<60 as Range<UInt64> {
            leader.node.handle(.closed(LinkID(rawValue: number), .quorum), at: leader.moment)
        }
        leader.perform()
        #expect(leader.questions == [LinkID(rawValue: 10)])
        for number in [10, 60, 61] as [UInt64] { leader.answer(LinkID(rawValue: number)) }
        #expect(leader.questions.map(\.rawValue) == [10, 60, 61, 62])
    }
}
