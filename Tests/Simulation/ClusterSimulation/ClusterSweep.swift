import ConclaveSimulator

/// Clusters of the product, one for each seed.
package typealias ClusterSweep = SeedSweep<ReplicaServer, WorkloadClient>

/// The same with clients that move all the time.
package typealias MovingSweep = SeedSweep<ReplicaServer, MovingClient>
