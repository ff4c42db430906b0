import Foundation
import Recipes
import Testing

/// Names every type that `import Recipes` exports in a file that also imports Foundation. An ambiguous name would not
/// compile.
@Suite("The type names that Recipes exports")
struct ExportedNamesTests {
    static let types: [Any.Type] = [
        ACL.self, ClientCall.self, ClientEvent.self, (any ClientInstruments).self, EventLevel.self,
        JoinedInstruments.self, RecipeEvent.self, RecipeStep.self, CacheChange.self,
        CacheChanges.self, CacheLimits.self, CacheStatus.self,
        CachedNode.self,
        Children.self, ChildrenCache.self, Command.self, CommandChannel.self, CommandOutcome.self,
        CommandResult.self, CommandStatus.self, ConfigurationAcknowledgement.self, ConfigurationDraft.self,
        ConfigurationOptions<String>.self, ConfigurationRevision<String>.self, ConfigurationSet.self,
        ConfigurationSnapshot.self, LiveConfiguration<String>.self,
        (any ConfigurationValue).self, Contender.self, Contenders.self,
        CountBarrier.self, CountDownLatch.self, CreateMode.self, CreatedNode.self, Credential.self,
        DelayQueue<String>.self, DistributedLock.self, DistributedQueue<String>.self,
        DistributedSemaphore.self, DoubleBarrier.self, DoubleBarrierMember.self, EnsembleClient.self,
        FenceGuard.self, FencingToken.self, Gate.self, Group.self, GroupChange.self, GroupMember.self,
        HeartbeatMonitor.self, HeartbeatReport.self, HoldEnd.self, HoldLoss.self, Identity.self,
        InvalidConfiguration.self, InvalidQueueItem.self, LeadershipTerm.self, LockGrant.self, MasterElection.self,
        MemberHealth.self, Membership.self, MultiLock.self, NodeCache.self, NodeData.self, OperationResult.self,
        Partitioner.self, Permissions.self, PersistentWatch.self, PickStrategy.self, PriorityQueue<String>.self,
        ProgressBoard.self, ProgressReport.self, ProgressSummary.self, ProgressWorker.self,
        QueueDelivery<String>.self, QueueEntry.self, (any QueueItem).self, QueueLayout.self, QueuePosition.self,
        ReadConsistency.self, ReadOperation.self, ReadResult.self, ReadWriteLock.self, RestartPolicy.self,
        RetryPauses.self, Role.self,
        Sequencer.self, SequentialIDs.self, ServiceDirectory<[String: String]>.self,
        ServiceInstance<[String: String]>.self, ServicePicker<[String: String]>.self,
        ServiceRegistration<[String: String]>.self, Services<[String: String]>.self, SessionID.self,
        (any SessionSource).self, SessionState.self, SessionStates.self, SessionTicket.self, ShareAssignment.self,
        SharedConfiguration<String>.self, SharedCounter.self, SharedValue<String>.self, Singleton.self,
        StaleToken.self, Stat.self, SubtreeCache.self, Watch.self, WatchEvent.self, WatchKind.self,
        WorkerProgress.self, WorkerSlot.self, WorkerSlots.self, WriteOperation.self, ZooKeeperClient.self,
        ZooKeeperError.self, Zxid.self, Agreement<String>.self, AgreementDecision.self,
        (any AgreementParticipant).self, AgreementStatus.self, ProposedChange<String>.self, Schedule.self,
        Timetable.self, Coded<Int>.self, Once.self,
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
    }

    /// Programs of earlier releases go on to compile.
    @available(*, deprecated)
    @Test("Deprecated type names are aliases of the new types")
    func old() {
        let types: [Any.Type] = [Semaphore.self, Configuration<String>.self, ConclaveClient.Operation.self]
        #expect(
            types.map(ObjectIdentifier.init) == [
                ObjectIdentifier(DistributedSemaphore.self), ObjectIdentifier(SharedConfiguration<String>.self),
                ObjectIdentifier(WriteOperation.self),
            ])
    }
}
