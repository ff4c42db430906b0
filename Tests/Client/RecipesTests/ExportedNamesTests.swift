import Foundation
import Recipes
import Testing

/// Names every type that `import Recipes` exports in a file that also imports Foundation. An ambiguous name would not
/// compile.
@Suite("The type names that Recipes exports")
struct ExportedNamesTests {
    static let types: [Any.Type] = [
        ACL.self, Agreement<String>.self, AgreementDecision.self, (any AgreementParticipant).self, AgreementStatus.self,
        CacheChange.self, CacheLimits.self, CacheStatus.self, CachedNode.self, Children.self, ChildrenCache.self,
        ClientCall.self, ClientEvent.self, (any ClientInstruments).self, Command.self, CommandChannel.self,
        CommandOutcome.self, ConfigurationOptions<String>.self, ConfigurationSet.self, ConfigurationSnapshot.self,
        (any ConfigurationValue).self, Contender.self, Contenders.self, CountBarrier.self, CountDownLatch.self,
        CreateMode.self, Credential.self, DelayQueue<String>.self, DistributedLock.self, DistributedQueue<String>.self,
        DistributedSemaphore.self, DoubleBarrier.self, EnsembleClient.self, EventLevel.self, FenceGuard.self,
        FencingToken.self, Gate.self, Group.self, GroupMember.self, HeartbeatMonitor.self, HoldLoss.self, Identity.self,
        InvalidConfiguration.self, JoinedInstruments.self, LeadershipTerm.self, LiveConfiguration<String>.self,
        LockGrant.self, MasterElection.self, MultiLock.self, NodeCache.self, NodeData.self, Once.self,
        OperationResult.self, Partitioner.self, Permissions.self, PersistentWatch.self, PickStrategy.self,
        PriorityQueue<String>.self, ProgressBoard.self, ProposedChange<String>.self, QueueDelivery<String>.self,
        QueueEntry.self, (any QueueItem).self, QueueLayout.self, QueuePosition.self, ReadConsistency.self,
        ReadOperation.self, ReadResult.self, ReadWriteLock.self, RecipeEvent.self, RecipeStep.self, RestartPolicy.self,
        RetryPauses.self, Schedule.self, Sequencer.self, SequentialIDs.self, ServiceInstance<String>.self,
        ServicePicker<String>.self, ServiceRegistration<String>.self, Services<String>.self, SessionID.self,
        (any SessionSource).self, SessionState.self,
        SessionTicket.self, SharedConfiguration<String>.self, SharedCounter.self, SharedQueue<String>.self,
        SharedValue<String>.self, Singleton.self, Stat.self, SubtreeCache.self, Timetable.self, Watch.self,
        WatchEvent.self, WorkerSlots.self, WriteOperation.self, ZooKeeperClient.self, ZooKeeperError.self, Zxid.self,
    ]

    @Test("Every public type that Recipes exports can be named without ambiguity beside Foundation")
    func unambiguous() throws {
        let names = Set(Self.types.map { String(describing: $0).prefix { $0 != "<" } }.map(String.init))
        let top = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
            .deletingLastPathComponent()
        let declaration = try Regex(
            #"^public (?:final )?(?:struct|enum|class|protocol) (\w+)"#, as: (Substring, Substring).self)
        var missing: [Substring] = []
        for folder in ["Sources/Base/ConclaveCore", "Sources/Client/ConclaveClient", "Recipes"] {
            let files = FileManager.default.enumerator(atPath: top.appending(path: folder).path)
            for case let file as String in try #require(files) where file.hasSuffix(".swift") {
                let text = try String(contentsOf: top.appending(path: folder + "/" + file), encoding: .utf8)
                for line in text.split(separator: "\n") {
                    guard let name = try declaration.firstMatch(in: line)?.output.1 else { continue }
                    if !names.contains(String(name)) { missing.append(name) }
                }
            }
        }
        #expect(missing.isEmpty, "not in the list above")
        #expect(names.count <= 100, "Nest a result type in its recipe.")
    }

    private final class Upload: Operation, @unchecked Sendable {}

    @Test("The name Operation means Foundation's class")
    func operation() { #expect(!Upload().isCancelled) }
}
