"""What the benchmarks of the recipes need besides their workloads: servers, a relay that delays, and etcd."""
