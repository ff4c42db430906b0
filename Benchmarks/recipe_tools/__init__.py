"""What `compare-recipes` starts besides the servers: a relay that delays, and etcd."""
