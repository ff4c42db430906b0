import ConclaveClient

@testable import Recipes

/// A recipe that removes abandoned nodes in the background.
protocol CleansUp {
    var cleaner: Cleaner { get }
}

extension CleansUp {
    /// Returns when its session has nothing left to remove.
    func waitUntilClean() async { await cleaner.waitUntilIdle() }
}

extension CountBarrier: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension DoubleBarrier: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension CommandChannel: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension ConfigurationSet: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension MasterElection: CleansUp { var cleaner: Cleaner { contenders.sessions.session.cleaner } }
extension Group: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension DistributedLock: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension MultiLock: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension ReadWriteLock: CleansUp { var cleaner: Cleaner { contenders.sessions.session.cleaner } }
extension Services: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension WorkerSlots: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
extension DelayQueue: CleansUp { var cleaner: Cleaner { core.client.cleaner } }
extension DistributedQueue: CleansUp { var cleaner: Cleaner { core.client.cleaner } }
extension PriorityQueue: CleansUp { var cleaner: Cleaner { core.client.cleaner } }
extension DistributedSemaphore: CleansUp { var cleaner: Cleaner { sessions.session.cleaner } }
