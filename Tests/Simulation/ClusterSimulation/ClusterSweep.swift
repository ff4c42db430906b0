import ConclaveSimulator

/// Clusters of the product, one for each seed.
package typealias ClusterSweep = SeedSweep<ReplicaServer, WorkloadClient>

/// Clusters of the product whose clients keep moving between servers.
package typealias MovingSweep = SeedSweep<ReplicaServer, MovingClient>

/// Clusters whose clients behave like Curator and kazoo. The servers need ``ReplicaServer/Setup/hasForeignParties``.
package typealias ForeignSweep = SeedSweep<ReplicaServer, ForeignClient>
